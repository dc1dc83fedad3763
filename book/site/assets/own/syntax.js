// Parses the reader's code, and finds the mistakes that are visible without running it.

import { parse } from 'acorn';
import { ancestor, full } from 'acorn-walk';

/** @typedef {import('acorn').AnyNode} Node */
/** @typedef {import('acorn').Program} Program */

/**
 * A mistake in the code. An error prevents a run, and a warning does not.
 * @typedef {{ severity: 'error' | 'warning', message: string, line: number, from: number, to: number }} Problem
 */

/** The methods of `cx` that return a promise. */
const ASYNC_METHODS = ['call', 'retry', 'sleep'];
/** The properties of `cx` that are key-value stores. All their methods return a promise. */
const STORES = ['seqKv', 'linKv', 'lwwKv'];

/**
 * Parses a program. Code that uses the runtime is strict, so it is parsed as such.
 * @param {string} source
 * @throws {SyntaxError} with the offset in `pos` and the line in `loc`
 */
export function parseProgram(source) {
  /** @type {import('acorn').Options} */
  const options = { ecmaVersion: 'latest', locations: true, allowReturnOutsideFunction: true };
  const tree = parse(source, options);
  return isStandalone(tree) ? tree : parse(source, { ...options, strict: true });
}

/**
 * Returns whether a program reads standard input itself, and so needs no runtime.
 * @param {Program} tree
 */
export function isStandalone(tree) {
  let readsInput = false;
  full(tree, (node) => {
    const isImported = node.type === 'Identifier' && node.name === 'createInterface';
    readsInput ||= isImported || ['stdin', 'createInterface'].includes(propertyOf(node));
  });
  return readsInput;
}

/** @param {Node} node */
export function lineOf(node) {
  return node.loc?.start.line ?? 1;
}

/**
 * Returns the mistakes in a program, errors first.
 * @param {string} source
 * @returns {Problem[]}
 */
export function problemsOf(source) {
  let tree;
  try {
    tree = parseProgram(source);
  } catch (error) {
    return [syntaxProblem(source, /** @type {any} */ (error))];
  }
  return [...missingHandler(tree), ...missingAwaits(source, tree)];
}

/**
 * @param {string} source
 * @param {{ message: string, pos: number, loc: { line: number } }} error
 * @returns {Problem}
 */
function syntaxProblem(source, { message, pos, loc }) {
  const [token = ''] = /^(?:[\w$]+|\S)/.exec(source.slice(pos)) ?? [];
  let reason = message.replace(/ \(\d+:\d+\)$/, '');
  if (/\bawait\s*$/.test(source.slice(0, pos))) {
    reason = '`await` works only inside an async function. Add `async` to the enclosing function';
  } else if (token === 'import' || token === 'export') {
    reason = `\`${token}\` is not available, because the code is a script. Use \`require\` for modules of Node.js`;
  } else if (reason === 'Unexpected token') {
    reason = token ? `Unexpected \`${token}\`` : 'The code ends too early. A closing bracket is probably missing';
  }
  return { severity: 'error', message: `Syntax error: ${reason}.`, line: loc.line, from: pos, to: pos + token.length };
}

/**
 * @param {Program} tree
 * @returns {Problem[]}
 */
function missingHandler(tree) {
  let isDefined = isStandalone(tree);
  full(tree, (node) => {
    isDefined ||= (node.type === 'Identifier' && node.name === 'handle') || propertyOf(node) === 'handle';
  });
  const message = 'The code must define `async function handle(request, cx)`, which receives each request.';
  return isDefined ? [] : [{ severity: 'error', message, line: 1, from: 0, to: 0 }];
}

/**
 * Finds calls that return a promise which is used as if it were the result.
 * @param {string} source
 * @param {Program} tree
 */
function missingAwaits(source, tree) {
  const asyncFunctions = new Set(
    tree.body.flatMap((node) => (node.type === 'FunctionDeclaration' && node.async ? node.id.name : [])),
  );
  /** @param {Node} callee */
  const returnsPromise = (callee) => {
    if (callee.type === 'Identifier') return asyncFunctions.has(callee.name);
    if (callee.type !== 'MemberExpression') return false;
    return isContext(callee.object)
      ? ASYNC_METHODS.includes(propertyOf(callee))
      : STORES.includes(propertyOf(callee.object));
  };
  /** @type {Problem[]} */
  const problems = [];
  ancestor(tree, {
    CallExpression(call, _, path) {
      if (!returnsPromise(call.callee) || !needsResult(call, /** @type {Node[]} */ (path))) return;
      const name = source.slice(call.callee.start, call.callee.end);
      const message = `\`${name}\` returns a promise. Is an \`await\` missing before it?`;
      problems.push({ severity: 'warning', message, line: lineOf(call), from: call.start, to: call.end });
    },
  });
  return problems;
}

/**
 * Returns whether the place of a call makes sense only for its awaited result.
 * @param {import('acorn').CallExpression} call
 * @param {Node[]} path  from the program down to the call
 */
function needsResult(call, path) {
  const parent = path[path.length - 2];
  if (parent.type === 'ExpressionStatement') return propertyOf(call.callee) === 'sleep';
  if (parent.type !== 'VariableDeclarator') return usesAsValue(parent);
  const { id } = parent;
  if (id.type !== 'Identifier') return true;
  let isMisused = false;
  ancestor(path[path.length - 4], {
    Identifier(use, _, around) {
      isMisused ||= use.name === id.name && usesAsValue(/** @type {Node} */ (around[around.length - 2]));
    },
  });
  return isMisused;
}

/**
 * Returns whether a node computes with its operand, as opposed to awaiting it or passing it on.
 * @param {Node} node
 */
function usesAsValue(node) {
  if (node.type === 'MemberExpression') return !['then', 'catch', 'finally'].includes(propertyOf(node));
  if (node.type === 'AssignmentExpression') return node.operator === '+=' || node.operator === '-=';
  if (node.type === 'BinaryExpression') return !node.operator.endsWith('==');
  return ['LogicalExpression', 'TemplateLiteral', 'Property', 'SpreadElement'].includes(node.type);
}

/** @param {Node} node */
function isContext(node) {
  return node.type === 'Identifier' && node.name === 'cx';
}

/**
 * Returns `b` for the expression `a.b`, and an empty string for any other node.
 * @param {Node} node
 */
function propertyOf(node) {
  const isNamed = node.type === 'MemberExpression' && !node.computed;
  return isNamed && node.property.type === 'Identifier' ? node.property.name : '';
}
