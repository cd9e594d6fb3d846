import {
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  closeCompletion,
  completionStatus,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap, insertNewlineAndIndent } from "@codemirror/commands";
import { bracketMatching, ensureSyntaxTree, HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { forEachDiagnostic, setDiagnostics } from "@codemirror/lint";
import { Compartment, EditorState, type Extension } from "@codemirror/state";
import { EditorView, keymap, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { maskIntervals } from "@mon/promql/internal";
import {
  type CompleteStrategy,
  LanguageType,
  newCompleteStrategy,
  PromQLExtension,
  promQLLanguage,
} from "@prometheus-io/codemirror-promql";

export interface EditorTexts {
  readonly label: string;
  readonly placeholder: string;
}

export interface EditorDeps {
  /** Requests a path of the broker's Prometheus API, for completion. */
  readonly fetch: (path: string, init?: RequestInit) => Promise<Response>;
  /** Called after each change, with the first error that the linter has found. */
  readonly onChange: (query: string, problem: string | undefined) => void;
  readonly onRun: (query: string) => void;
}

export interface PromqlEditor {
  setQuery(query: string): void;
  setTexts(texts: EditorTexts): void;
  destroy(): void;
}

const PARSE_TIMEOUT_MS = 2_000;

/** Custom properties are inherited into the shadow root, so the editor follows the page's theme. */
const theme = EditorView.theme({
  "&": { color: "var(--text)", fontSize: "13px" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--font-code)", lineHeight: "20px", maxHeight: "40vh" },
  ".cm-content": { padding: "5px 0", caretColor: "var(--text)" },
  ".cm-line": { padding: "0 10px" },
  ".cm-placeholder": { color: "var(--muted)" },
  ".cm-tooltip": {
    color: "var(--text)",
    background: "var(--surface)",
    border: "1px solid var(--border-strong)",
    borderRadius: "6px",
    boxShadow: "var(--shadow)",
  },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": {
    fontFamily: "var(--font-code)",
    maxHeight: "18em",
    padding: "4px",
  },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "4px 8px", borderRadius: "4px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { color: "var(--text)", background: "var(--accent-soft)" },
  ".cm-completionMatchedText": { color: "var(--accent)", fontWeight: "600", textDecoration: "none" },
  ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal", marginLeft: "1em" },
  ".cm-tooltip.cm-completionInfo": { fontFamily: "var(--font)", padding: "6px 10px" },
  ".cm-lintRange-error": { backgroundImage: "none", textDecoration: "underline wavy var(--bad)" },
});

const highlighting = HighlightStyle.define([
  {
    tag: [tags.keyword, tags.operatorKeyword, tags.modifier, tags.function(tags.variableName)],
    color: "var(--accent)",
  },
  { tag: tags.string, color: "var(--good)" },
  { tag: tags.number, color: "var(--warning)" },
  { tag: tags.labelName, color: "var(--line-7)" },
  { tag: tags.comment, color: "var(--muted)" },
]);

/**
 * Creates the editor in a shadow root of `host`. There CodeMirror uses constructed style sheets, which the content security policy
 * allows; in the document it would add a `<style>` element.
 */
export function createEditor(host: HTMLElement, deps: EditorDeps): PromqlEditor {
  const root = host.attachShadow({ mode: "open" });
  const texts = new Compartment();
  const promql = new PromQLExtension().setComplete({ completeStrategy: completionOf(deps) });
  const lint = promql.getLinter().promQL();
  // The linter does not know `$__interval` and its siblings, so it gets a view whose document has placeholders for them.
  promql.setLinter({
    promQL: () => (shown) => {
      const doc = maskIntervals(shown.state.doc.toString());
      if (doc.trim() === "") return [];
      const state = EditorState.create({ doc, extensions: promQLLanguage(LanguageType.PromQL) });
      // A new state parses for only 20 ms, and the linter would take the end of a partial tree for an error.
      if (ensureSyntaxTree(state, doc.length, PARSE_TIMEOUT_MS) === null) return [];
      return lint(Object.create(shown, { state: { value: state.update({}).state } }));
    },
  });
  const run = (view: EditorView): boolean => {
    closeCompletion(view);
    deps.onRun(view.state.doc.toString());
    return true;
  };
  const extensions: Extension = [
    theme,
    syntaxHighlighting(highlighting),
    history(),
    bracketMatching(),
    closeBrackets(),
    // Nothing is selected at first, so that Enter runs the query unless the user has picked a completion.
    autocompletion({ icons: false, selectOnOpen: false }),
    promql.asExtension(),
    keymap.of([
      { key: "Enter", run, shift: insertNewlineAndIndent },
      { key: "Mod-Enter", run },
      ...closeBracketsKeymap,
      ...defaultKeymap,
      ...historyKeymap,
    ]),
    EditorView.lineWrapping,
    EditorView.updateListener.of(({ state, transactions }) => {
      if (transactions.length > 0) deps.onChange(state.doc.toString(), firstProblem(state));
    }),
    texts.of([]),
  ];
  const view = new EditorView({ root, parent: root, extensions });
  return {
    setQuery(query) {
      const { doc } = view.state;
      if (query === doc.toString()) return;
      // The errors of the old text would stay until the linter runs again.
      view.dispatch(setDiagnostics(view.state, []), { changes: { from: 0, to: doc.length, insert: query } });
    },
    setTexts({ label, placeholder: hint }) {
      const attributes = EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" });
      view.dispatch({ effects: texts.reconfigure([attributes, placeholder(hint)]) });
    },
    destroy() {
      view.destroy();
      promql.destroy();
    },
  };
}

/** Completes from the broker's API. The type `unknown` is not shown, because it reads as if the metric were unknown. */
function completionOf({ fetch }: EditorDeps): CompleteStrategy {
  const remote = newCompleteStrategy({
    remote: { httpMethod: "GET", fetchFn: (path, init) => fetch(String(path), init) },
  });
  return {
    async promQL(context) {
      const result = await remote.promQL(context);
      if (result === null) return null;
      const options = result.options.map((option) =>
        option.detail === "unknown" ? { ...option, detail: "" } : option,
      );
      return { ...result, options };
    },
    destroy: () => remote.destroy?.(),
  };
}

function firstProblem(state: EditorState): string | undefined {
  const problems: string[] = [];
  forEachDiagnostic(state, ({ message }, from) => {
    const line = state.doc.lineAt(from);
    problems.push(`${line.number}:${from - line.from + 1}: ${message}`);
  });
  // While completions are offered, the user is still typing.
  return state.doc.length === 0 || completionStatus(state) === "active" ? undefined : problems[0];
}
