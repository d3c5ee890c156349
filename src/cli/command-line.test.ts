import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagsOf } from './command-flag.ts';
import { flagHead, helpText } from './command-help.ts';
import { parseCommandLine, UsageError } from './command-line.ts';
import { commandRows } from './command-rows.ts';

function parsed(text: string): object {
  const [name, ...args] = text.split(' ');
  const { verb, flags, words } = parseCommandLine(
    commandRows.find((row) => row.name === name)!,
    args,
  );
  return { verb, words, ...Object.fromEntries(flags) };
}

test('a flag has one dash or two, and its value may contain "="', () => {
  for (const flag of ['-sd', '--sd', '-store_dir', '--store_dir']) {
    for (const between of [' ', '='])
      assert.deepEqual(parsed(`store list ${flag}${between}/data/a=b`), {
        verb: 'list',
        words: [],
        store_dir: '/data/a=b',
      });
  }
  assert.deepEqual(parsed('mkpasswd -p --c=5'), { verb: '', words: [], p: '', c: '5' });
  assert.deepEqual(parsed('doctor a -json b'), { verb: '', words: ['a', 'b'], json: '' });
});

test('a word may begin with a dash after "--"', () => {
  assert.deepEqual(parsed('repair --use=-n1 -- -h'), { verb: '', words: ['-h'], use: '-n1' });
});

test('a wrong command line is refused', () => {
  const cases = {
    'store drop': /store needs one of these as its first word: fold, list/,
    'store list --replace': /unknown flag --replace$/,
    'store list -sd': /-sd needs a value/,
    'store list -sd=': /-sd needs a value/,
    'restore S --context --list': /--context needs a value/,
    'offload discard --yes=no': /--yes takes no value/,
    'backup restore --apend': /unknown flag --apend \(did you mean --append\?\)/,
    'doctor --constructor': /unknown flag/,
  };
  for (const [text, expected] of Object.entries(cases))
    assert.throws(
      () => parsed(text),
      (error) => error instanceof UsageError && expected.test(error.message),
      text,
    );
});

test('every flag of every command is parsed, has one meaning, and is in the help', () => {
  for (const row of commandRows) {
    const help = helpText(row, 'tnatsd').replace(/\s+/g, ' ');
    for (const verb of row.verbs ?? [undefined]) {
      const flags = flagsOf(row, verb);
      const spellings = flags.flatMap((one) => one.spellings);
      assert.equal(new Set(spellings).size, spellings.length);
      for (const one of flags) {
        const args = [verb?.name, one.spellings[0], one.argument].filter(
          (word) => word,
        ) as string[];
        assert.deepEqual([...parseCommandLine(row, args).flags], [[one.name, one.argument]]);
        assert.ok(one.name === 'help' || help.includes(`${flagHead(one)} ${one.doc}`), one.name);
      }
    }
  }
});
