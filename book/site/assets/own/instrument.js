// Adds calls to a `Guard` to the reader's code.
//
// Nodes run on the simulator's thread, which cannot interrupt them, so every loop and function counts its own steps.
// Each function also tracks its current line, because WebKit's stack traces have no lines for evaluated code.

import { fullAncestor } from 'acorn-walk';

import { lineOf } from './syntax.js';

/** @typedef {import('./syntax.js').Node} Node */

/** The variable that holds the `Guard`. */
export const GUARD = '$$guard';
/** The variable that holds the line of the current statement. */
export const LINE = '$$line';

/**
 * Text to insert before and after a range of the source.
 * @typedef {{ start: number, end: number, before: string, after?: string }} Wrapping
 */

/**
 * Returns the instrumented source.
 * @param {string} source
 * @param {import('acorn').Program} tree  the parsed source
 */
export function instrument(source, tree) {
  /** @type {Wrapping[]} */
  const wrappings = [];
  fullAncestor(tree, (node, _, path) => wrappings.push(...wrappingsOf(node, /** @type {Node[]} */ (path))));
  // The walk visits children first. Where insertions meet, inner ranges close first and outer ranges open first.
  const closers = wrappings.map(({ end, after = '' }) => ({ at: end, text: after }));
  const openers = wrappings.map(({ start, before }) => ({ at: start, text: before })).reverse();
  let result = '';
  let copied = 0;
  for (const { at, text } of [...closers, ...openers].sort((a, b) => a.at - b.at)) {
    result += source.slice(copied, at) + text;
    copied = at;
  }
  return result + source.slice(copied);
}

/**
 * @param {Node} node
 * @param {Node[]} path  from the program down to the node
 * @returns {Wrapping[]}
 */
function wrappingsOf(node, path) {
  switch (node.type) {
    case 'Program':
    case 'BlockStatement':
      return withoutDirectives(node.body).map(trackLine);
    case 'SwitchCase':
      return node.consequent.map(trackLine);
    case 'WhileStatement':
    case 'DoWhileStatement':
    case 'ForStatement':
    case 'ForInStatement':
    case 'ForOfStatement':
      return [wrap(node.body, `{${GUARD}.loop(${lineOf(node)});`, '}')];
    case 'FunctionDeclaration':
    case 'FunctionExpression':
    case 'ArrowFunctionExpression':
      return guardFunction(node);
    case 'ReturnStatement': {
      const isReply = path.some((outer) => outer.type === 'FunctionDeclaration' && outer.id?.name === 'handle');
      return isReply && node.argument ? [wrap(node.argument, ` ${GUARD}.locate((`, `),${lineOf(node)})`)] : [];
    }
    default:
      return [];
  }
}

/**
 * @param {Node & import('acorn').Function} node
 * @returns {Wrapping[]}
 */
function guardFunction(node) {
  const enter = `${GUARD}.${node.async ? 'asyncCall' : 'call'}(${lineOf(node)})`;
  if (node.body.type !== 'BlockStatement') return [wrap(node.body, `(${enter},`, ')')];
  const [first] = withoutDirectives(node.body.body);
  if (!first) return [];
  const before = `;let ${LINE};${enter};try{`;
  const after = `}catch(error){throw ${GUARD}.locate(error,${LINE})}`;
  return [{ start: first.start, end: node.body.end - 1, before, after }];
}

/** @param {Node} statement */
function trackLine(statement) {
  return wrap(statement, `;${LINE}=${lineOf(statement)};`);
}

/**
 * @param {Node} node
 * @param {string} before
 * @param {string} [after]
 * @returns {Wrapping}
 */
function wrap({ start, end }, before, after) {
  return { start, end, before, after };
}

/**
 * Leaves out directives such as `'use strict'`, which must stay first.
 * @param {Node[]} statements
 */
function withoutDirectives(statements) {
  return statements.filter((statement) => !('directive' in statement));
}
