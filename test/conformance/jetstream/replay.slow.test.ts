/** A sample of the recorded JetStream scenarios. replay-scenarios.ts says what is compared, and names the environment. */
import { replayScenarios } from './replay-scenarios.ts';

replayScenarios('sample', 3);
