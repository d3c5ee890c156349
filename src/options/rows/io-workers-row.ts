import { ConfigError, UnreadableValue } from '../read/parse-context.ts';
import { parseWorkerCount, workerCountRule } from '../read/worker-count.ts';
import type { Options } from '../types.ts';
import type { OptionRow } from './option-row.ts';
import { factsOf } from './row-makers.ts';

export const ioWorkersRow: OptionRow<Options> = {
  keys: ['io_workers'],
  shape: { oneOf: ['integer', 'string'] },
  ...factsOf({
    doc: 'Number of threads that serve sockets, TLS, WebSocket and compression, up to 64. `auto` starts one for every four cores, and at most four. Without this option, the environment variable `TNATSD_IO_WORKERS` is used. Only tnatsd has this option.',
    byDefault: '0',
    reload: 'refused',
    flags: ['io_workers'],
    fields: ['ioWorkers'],
    shownBy: 'test/workers/io-workers.slow.test.ts: io_workers',
  }),
  read(_context, node, options) {
    if (typeof node.value === 'boolean') {
      const advice = 'write 0 for no workers, a number up to 64, or "auto"';
      throw new UnreadableValue(node, { oneOf: ['integer', { values: ['auto'] }] }, advice);
    }
    const count = parseWorkerCount(typeof node.value === 'object' ? '' : String(node.value));
    if (count === undefined) throw new ConfigError(node, workerCountRule);
    options.ioWorkers = count;
  },
};
