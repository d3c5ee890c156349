// node scripts/compare-live.mjs [--seconds 60] [--seed N] [--config name…]: mutated sessions against
// tnatsd and the real nats-server side by side; see test/conformance/compare-live.ts.
import { runProgram } from './run-program.mjs';

await runProgram('test/conformance/compare-live.ts');
