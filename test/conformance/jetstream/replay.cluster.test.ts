/** The scenarios on three servers that replay.slow.test.ts leaves out. They wait more than they compute. */
import { replayScenarios } from './replay-scenarios.ts';

replayScenarios('cluster', 6);
