/** The scenarios of a single server that replay.slow.test.ts leaves out. */
import { replayScenarios } from './replay-scenarios.ts';

replayScenarios('rest', 3);
