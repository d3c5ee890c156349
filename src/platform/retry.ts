/** Repeats a call whose caller waits for the result. Work that runs in the background is a `Chore`. */

/**
 * After each failure, `pause` gets the error and the number of failures before it. It returns false to give up, or a promise for the
 * time until the next attempt, which may still resolve with false. Rejects with the last error, or with that of `pause`.
 */
export async function retry<Result>(
  attempt: () => Promise<Result>,
  pause: (error: unknown, earlierFailures: number) => false | Promise<unknown>,
): Promise<Result> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      if ((await pause(error, failures)) === false) throw error;
    }
  }
}
