// The code editor. The browser stores its text after every change.

import { acceptCompletion, autocompletion, closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, indentWithTab, isolateHistory, undo } from '@codemirror/commands';
import { javascript, javascriptLanguage } from '@codemirror/lang-javascript';
import { bracketMatching, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { linter, setDiagnostics } from '@codemirror/lint';
import { EditorView, drawSelection, keymap, lineNumbers } from '@codemirror/view';
import { classHighlighter } from '@lezer/highlight';

import { by } from '../../../../maelstrom/src/report/assets/cluster/dom.js';
import { load, save } from '../progress.js';
import { completeContext } from './completion.js';
import { problemsOf } from './syntax.js';

export class Editor {
  /**
   * @param {string} key  under which the text is stored
   * @param {string} start  the initial text
   */
  constructor(key, start) {
    this.start = start;
    this.onChange = () => {};
    /** The errors of the last run, until the text changes. @type {import('@codemirror/lint').Diagnostic[]} */
    this.failures = [];
    this.view = new EditorView({
      parent: by('editor'),
      doc: load(key) ?? start,
      extensions: [
        lineNumbers(),
        history(),
        drawSelection(matchMedia('(prefers-reduced-motion: reduce)').matches ? { cursorBlinkRate: 0 } : {}),
        indentOnInput(),
        bracketMatching(),
        closeBrackets(),
        autocompletion({ icons: false }),
        javascript(),
        javascriptLanguage.data.of({ autocomplete: completeContext }),
        syntaxHighlighting(classHighlighter),
        linter(() => this.diagnostics()),
        keymap.of([
          { key: 'Mod-Enter', run: () => (by('run').click(), true) },
          { key: 'Tab', run: acceptCompletion },
          ...closeBracketsKeymap,
          ...defaultKeymap,
          ...historyKeymap,
          indentWithTab,
          // Tab indents, so keyboard users need another way out.
          { key: 'Escape', run: () => (by('run').focus(), true) },
        ]),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': 'The code that every node runs' }),
        EditorView.scrollMargins.of(() => ({ bottom: by('dock').offsetHeight })),
        EditorView.updateListener.of(({ docChanged }) => {
          if (!docChanged) return;
          this.failures = [];
          by('unsaved').hidden = save(key, this.text);
          this.onChange();
        }),
      ],
    });
  }

  get text() {
    return this.view.state.doc.toString();
  }

  /** Restores the initial text, as one step that can be undone. */
  reset() {
    const changes = { from: 0, to: this.view.state.doc.length, insert: this.start };
    this.view.dispatch({ changes, annotations: isolateHistory.of('full') });
    this.view.focus();
  }

  undo() {
    undo(this.view);
  }

  diagnostics() {
    return [...problemsOf(this.text), ...this.failures];
  }

  /**
   * Underlines the lines at which a run failed.
   * @param {{ text: string, line?: number }[]} failures
   */
  mark(failures) {
    this.failures = failures.flatMap(({ text, line }) =>
      line ? { ...this.rangeOf(line), severity: /** @type {const} */ ('error'), message: text } : [],
    );
    this.view.dispatch(setDiagnostics(this.view.state, this.diagnostics()));
  }

  /**
   * Moves the cursor to a line without selecting it.
   * @param {number} line
   */
  go(line) {
    const { from } = this.rangeOf(line);
    this.view.dispatch({ selection: { anchor: from }, effects: EditorView.scrollIntoView(from, { y: 'center' }) });
    this.view.focus();
  }

  /**
   * Returns the range of a line without its indentation.
   * @param {number} line
   */
  rangeOf(line) {
    const { doc } = this.view.state;
    const { to, text } = doc.line(Math.min(line, doc.lines));
    return { from: to - text.trimStart().length, to };
  }
}
