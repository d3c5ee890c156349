/**
 * `declarations`: files that hold nothing but declared streams and buckets. Unlike includes they add up, and cannot
 * replace a block or change an option.
 */
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { goQuote } from '../../base/go-quote.ts';
import { ConfError, placedText } from '../../conf/errors.ts';
import { type ConfMap, type ConfNode, isConfArray } from '../../conf/node.ts';
import { parseConfigFile } from '../../conf/parse.ts';
import { fileErrorText } from '../options-io.ts';
import { unescapedKey } from '../read/free-readers.ts';
import { matchingFiles } from '../read/matching-files.ts';
import { nearestKey } from '../read/nearest-key.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { asMap, asString } from '../read/readers.ts';
import type { AccountOptions, Options } from '../types.ts';
import { declaredRows } from './declared-rows.ts';
import { type OptionRow, readEntries } from './option-row.ts';
import { factsOf } from './row-makers.ts';

const accountRows = declaredRows<AccountOptions>((account) => (account.declared ??= []));

const fileRows: OptionRow<Options>[] = [
  ...declaredRows<Options>(({ jetstream }) => jetstream.declared),
  {
    keys: ['accounts'],
    shape: 'named blocks',
    ...factsOf({ doc: 'The three lists for each account.' }),
    read(context, node, options) {
      for (const [name, entry] of asMap(node).entries) {
        if (entry.usedVariable) continue;
        context.guard(() => {
          const account = accountNamed(name, entry, options);
          readEntries(context, asMap(entry), accountRows, account, form);
        });
      }
    },
  },
];

const form = {
  unknown: (key: string): string =>
    `unknown field ${goQuote(key)}: a file of declarations has only the lists streams, buckets and object_stores, ` +
    'at the top level or in accounts { NAME { … } }, without a jetstream block',
};

export const declarationsRow: OptionRow<Options> = {
  keys: ['declarations'],
  shape: 'strings',
  ...factsOf({
    doc: 'Files with [declared streams](DECLARED.md#several-files), relative to the file that names them. A directory or a pattern such as `streams/*.conf` names several. The lists of all files are combined. Only tnatsd has this option.',
    reload: 'hot',
    fields: [],
    shownBy: 'test/options/declaration-files.test.ts: files of declarations add up',
  }),
  read(context, node, options) {
    // To nats-server it is a free name for a variable.
    if (node.usedVariable) return;
    for (const item of isConfArray(node.value) ? node.value.items : [node]) {
      const name = asString(item);
      // The accounts may stand further down.
      context.deferred.push(() => {
        for (const path of filesOf(context, item, name))
          context.guard(() =>
            readEntries(context, parseFile(context, item, path), fileRows, options, form),
          );
      });
    }
  },
};

function filesOf(context: ParseContext, item: ConfNode, name: string): string[] {
  const path = isAbsolute(name) ? name : join(dirname(item.file), name);
  if (/[*?]/.test(dirname(name)) && context.io.stat(path) === undefined)
    throw new ConfigError(
      item,
      `error reading declarations: only the file name of ${goQuote(name)} may have * or ?, so list each directory`,
    );
  let files: string[] | undefined;
  try {
    // A pattern may match the file that names it.
    files = matchingFiles(context.io, path)?.filter((file) => file !== normalize(item.file));
  } catch (error) {
    const directory = context.io.stat(path) === undefined ? dirname(path) : path;
    throw new ConfigError(item, `error reading declarations: ${fileErrorText(error, directory)}`);
  }
  if (files?.length === 0)
    context.slips.push(
      `No file of declarations matches ${path}: check the name; in a directory, only .conf and .json files are read`,
    );
  return files ?? [path];
}

function parseFile(context: ParseContext, item: ConfNode, path: string): ConfMap {
  const { io } = context;
  try {
    const parsed = parseConfigFile(path, {
      readFile: (file) => io.readFile(file),
      env: (variable) => io.env(variable),
      isDeclarations: true,
    });
    context.noteParsed(parsed);
    if (parsed.root.entries.size === 0)
      context.slips.push(
        `The file of declarations ${path} is empty: if that is intended, write "streams: []" into it`,
      );
    return asLists(parsed.root, { ...item, file: path, line: 1, column: 0 });
  } catch (error) {
    if (!(error instanceof ConfError)) throw error;
    throw new ConfigError(item, `error reading declarations: ${placedText(error)}`);
  }
}

/** A file that is the info or the configuration of one stream is a list of that one. */
function asLists(root: ConfMap, place: ConfNode): ConfMap {
  const has = (key: string): boolean => root.entries.get(key)?.usedVariable === false;
  if (has('stream_name') || has('durable_name')) {
    throw new ConfigError(
      place,
      'this file describes a consumer: add it to its stream, as consumers: [{ include "FILE" }]',
    );
  }
  if (!has('config') && !has('name')) return root;
  const list: ConfNode = { ...place, value: { kind: 'array', items: [{ ...place, value: root }] } };
  return { kind: 'map', entries: new Map([['streams', list]]) };
}

function accountNamed(name: string, node: ConfNode, { accounts }: Options): AccountOptions {
  const account =
    accounts.find((one) => one.name === name) ??
    accounts.find((one) => one.name === unescapedKey(name));
  if (account !== undefined) return account;
  const nearest = nearestKey(
    name,
    accounts.map((one) => one.name),
  );
  throw new ConfigError(
    node,
    `the configuration has no account ${goQuote(name)}: add the account there, with JetStream enabled`,
    nearest === undefined ? '' : ` (did you mean ${goQuote(nearest)}?)`,
  );
}
