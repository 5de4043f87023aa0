// Runs before anything is painted, so that no dark page flashes white. `settings.ts` goes on from here.
let theme = "system";
try {
  theme = JSON.parse(localStorage.getItem("takhin.settings") ?? "{}").theme;
} catch {
  // Without storage, or with something else in it, the system decides.
}
const isDark = theme === "dark" ||
  (theme !== "light" && matchMedia("(prefers-color-scheme: dark)").matches);
document.documentElement.dataset.theme = isDark ? "dark" : "light";
