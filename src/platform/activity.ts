/**
 * What the loop of this process has done so far. `reads` counts how often something has arrived from the network. `syncs` counts
 * syncs of files and directories, and writes that are one. `acceptStreak` is `Scheduler.acceptStreak`.
 */
export const activity = { reads: 0, syncs: 0, acceptStreak: 0 };
