/** Values, above all secrets, that are not what their author has supplied. No text shows a value. */
import { type ConfNode, isConfArray } from '../../conf/node.ts';
import type { OptionsIo } from '../options-io.ts';

const encryptionKey = /^(key|ek|encryption_key)$/i;
const formerKey = /^(prev_|old_keys$)/i;
/** Without a user name, the password beside it is not asked for. */
const userName = /^user(name)?$/i;

export interface Misreading {
  readonly node: ConfNode;
  readonly text: string;
  /** The key of the store is refused only when the server starts, and finds no data that is encrypted with it. */
  readonly effect: 'warning' | 'error' | 'storeKey';
}

/** `key` is the option as it was written. */
export function misreadings(
  key: string,
  node: ConfNode,
  row: { readonly secret?: true; readonly keys?: readonly string[] },
  io: OptionsIo,
): Misreading[] {
  const nodes = isConfArray(node.value) ? [node, ...node.value.items] : [node];
  return nodes.flatMap((one): Misreading[] => {
    const protects = row.secret === true || (one.variable !== undefined && userName.test(key));
    const text = misreadText(key, one) ?? (protects ? missingText(key, one, io) : undefined);
    if (text === undefined) return [];
    const isSecret = one.misread !== undefined && (protects || one.misread.hasLogin);
    if (!isSecret || formerKey.test(key)) return [{ node: one, text, effect: 'warning' }];
    return [{ node: one, text, effect: row.keys?.includes('ek') ? 'storeKey' : 'error' }];
  });
}

/** This applies to every option, because a URL may contain a password too. */
function misreadText(key: string, { misread }: ConfNode): string | undefined {
  if (misread === undefined) return undefined;
  const what = misread.how === 'cut' ? 'only a part' : 'a changed form';
  return `uses ${what} of the variable $${misread.name}, whose content is parsed like a value in the file. ${adviceFor(key)}`;
}

function adviceFor(key: string): string {
  if (formerKey.test(key)) return 'That is right if the data was encrypted with the same variable';
  const quotes = 'Put quotes around the text inside the variable';
  if (!encryptionKey.test(key)) return quotes;
  return `${quotes}. That changes the key, so if data is encrypted already, also pass the present content as "prev_key" of the store, or in "old_keys" of offload`;
}

function missingText(key: string, node: ConfNode, io: OptionsIo): string | undefined {
  const { value, variable, written } = node;
  if (typeof value !== 'string') return undefined;
  const check = variable === undefined ? '' : `. Check the variable ${variable}`;
  if (value === '') return `is empty, so ${effectOfEmpty(key)}${check}`;
  const isPlaceholder = /^(\s+|null|undefined|<nil>|<no value>)$/.test(value);
  if (isPlaceholder && (variable !== undefined || written !== undefined))
    return `looks like the placeholder of a missing value, but is used as it is${check}`;
  const name = /^\$[{(]?([A-Za-z_]\w*)[})]?$/.exec(value)?.[1];
  if (name === undefined || io.env(name) === undefined) return undefined;
  return 'is the name of a variable and not its content, because variables in quotes are not replaced';
}

function effectOfEmpty(key: string): string {
  if (formerKey.test(key)) return 'it decrypts nothing';
  return encryptionKey.test(key) ? 'the data is not encrypted' : 'it protects nothing';
}
