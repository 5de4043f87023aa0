/** The project's own `deno lint` rules. */

/** A function should fit on a screen. */
export const FUNCTION_LINES_MAX = 70;

/** Generous on purpose: split a file when it has two jobs, not to meet this limit. */
export const FILE_LINES_MAX = 800;

const FUNCTIONS = "FunctionDeclaration, FunctionExpression, ArrowFunctionExpression";

function countLines(text: string): number {
  return text.trimEnd().split("\n").length;
}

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
