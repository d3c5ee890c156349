// node scripts/pending-jetstream.mjs: plays the recorded JetStream scenarios and renews the list of steps
// that do not pass yet, test/conformance/jetstream/pending.json.
// `--report FILE` writes what differs, by area; `--dry` leaves the list alone; `--once` plays each
// scenario only once. CONFORMANCE_ONLY=text plays those whose name contains the text.
// With CONFORMANCE_CLUSTER=1 clusters of three play them, and that text is a pattern.
import { runProgram } from './run-program.mjs';

await runProgram('test/conformance/jetstream/renew.ts');
