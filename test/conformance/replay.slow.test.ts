/** A sample of the recorded sessions. replay-sessions.ts says what is compared, and names the environment. */
import { replaySessions } from './replay-sessions.ts';

replaySessions('sample');
