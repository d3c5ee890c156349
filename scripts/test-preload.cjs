'use strict';
/*
 * Runs before each test file. node:test follows every promise with an async hook, which costs simulations up to half of their
 * time. It needs that to find the `describe` of a test, so the hook is on in there only, and to name the test that an uncaught error
 * came from: such an error fails the file all the same, and its second run has the hook on.
 *
 * Inside a test, use `t.test` and `t.after`: the functions of the module would belong to the file.
 */
const asyncHooks = require('node:async_hooks');

// Without it, each test of a whole server would spend seconds on stripping the types of 2,000 files.
require('node:module').enableCompileCache(`${__dirname}/../.cache/compiled`);

const { createHook } = asyncHooks;
let hook;
let depth = 0;
const follow = () => (depth > 0 ? hook?.enable() : hook?.disable());

asyncHooks.createHook = (callbacks) => {
  hook = createHook(callbacks);
  return { enable: follow, disable: follow };
};
const test = require('node:test');
asyncHooks.createHook = createHook;

const { describe } = test;
test.describe = (...args) => {
  depth++;
  follow();
  try {
    return describe(...args);
  } finally {
    depth--;
    follow();
  }
};

// The runner keeps the processor time of each file. Linux adds that of the processes which the file has started and seen end.
const { TNATSD_TIME_MARK: timeMark } = process.env;
delete process.env.TNATSD_TIME_MARK;
if (timeMark !== undefined) {
  const { readFileSync, writeSync } = require('node:fs');
  const ticksPerSecond = 100;
  const childSeconds = () => {
    if (process.platform !== 'linux') return 0;
    const fields = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1).split(' ');
    return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
  };
  process.on('exit', () => {
    const { user, system } = process.cpuUsage();
    writeSync(2, `${timeMark} ${(user + system) / 1e6 + childSeconds()}\n`);
  });
}
