/**
 * What the loop of this process has done so far. Who would hold it up for a moment can see whether somebody else needs
 * it: `Scheduler.reads`. `syncs` counts syncs of files and directories, and writes that are one. `acceptStreak` is
 * `Scheduler.acceptStreak`.
 */
export const activity = { reads: 0, syncs: 0, acceptStreak: 0 };
