/** The project's own `deno lint` rules. */

/** A function should fit on a screen. */
export const FUNCTION_LINES_MAX = 70;

/** Generous on purpose: split a file when it has two jobs, not to meet this limit. */
export const FILE_LINES_MAX = 800;

const FUNCTIONS = "FunctionDeclaration, FunctionExpression, ArrowFunctionExpression";

function countLines(text: string): number {
  return text.trimEnd().split("\n").length;
}

/** Matches `new URL(..., import.meta.url)` and `new URL(import.meta.resolve(...))`. */
const MODULE_URL = /^new URL\(.*\bimport\.meta\.(url|resolve)\b/s;

const plugin: Deno.lint.Plugin = {
  name: "takhin",
  rules: {
    "function-length": {
      create: (context) => ({
        [FUNCTIONS](node: Deno.lint.Node): void {
          const lines = countLines(context.sourceCode.getText(node));
          if (lines <= FUNCTION_LINES_MAX) return;
          context.report({
            range: [node.range[0], node.range[0] + 1],
            message: `Function has ${lines} lines (maximum: ${FUNCTION_LINES_MAX})`,
            hint: "Extract a step that can be named.",
          });
        },
      }),
    },
    // A URL is percent-encoded, and on Windows its path has a slash before the drive letter.
    "file-url": {
      create(context) {
        const moduleUrls = new Set<string>();
        const textOf = (node: Deno.lint.Node) => context.sourceCode.getText(node);
        return {
          VariableDeclarator({ id, init }): void {
            if (init?.type === "NewExpression" && MODULE_URL.test(textOf(init))) {
              if (id.type === "Identifier") moduleUrls.add(id.name);
            }
          },
          MemberExpression(node): void {
            if (node.property.type !== "Identifier" || node.property.name !== "pathname") return;
            const url = textOf(node.object);
            if (!MODULE_URL.test(url) && !moduleUrls.has(url)) return;
            context.report({
              node,
              message: "The pathname of a file URL is not a path",
              hint: "Use fileURLToPath() from node:url.",
            });
          },
          TemplateLiteral(node): void {
            if (!node.quasis.slice(0, -1).some(({ raw }) => raw.endsWith("file://"))) return;
            context.report({
              node,
              message: "A path is not the pathname of a file URL",
              hint: "Use pathToFileURL() from node:url.",
            });
          },
        };
      },
    },
    "file-length": {
      create: (context) => ({
        Program(): void {
          const lines = countLines(context.sourceCode.text);
          if (lines <= FILE_LINES_MAX) return;
          context.report({
            range: [0, 1],
            message: `File has ${lines} lines (maximum: ${FILE_LINES_MAX})`,
            hint: "Split it by subject.",
          });
        },
      }),
    },
  },
};

export default plugin;
