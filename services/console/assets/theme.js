// Runs before the first paint, so that a dark page does not flash white. `settings.ts` takes over
// later.
let theme = "system";
try {
  theme = JSON.parse(localStorage.getItem("takhin.settings") ?? "{}").theme;
} catch {
  // Use the system theme if storage is unavailable or its content is invalid.
}
const isDark = theme === "dark" ||
  (theme !== "light" && matchMedia("(prefers-color-scheme: dark)").matches);
document.documentElement.dataset.theme = isDark ? "dark" : "light";
