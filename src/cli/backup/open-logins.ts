import { errorText } from '../../base/error-text.ts';
import { Login } from './nats-cli.ts';

/** One login for each account. `errors` has a line for each context that cannot be used. */
export async function openLogins(
  contexts: readonly string[],
): Promise<{ logins: Login[]; errors: string[] }> {
  const logins: Login[] = [];
  const errors: string[] = [];
  for (const context of contexts) {
    try {
      const login = await Login.open(context);
      const twin = logins.find(({ account }) => account === login.account);
      if (twin !== undefined)
        throw new Error(`"${twin.context}" is also in the account ${login.account}: name only one`);
      logins.push(login);
    } catch (error) {
      errors.push(`context "${context}": ${errorText(error)}`);
    }
  }
  return { logins, errors };
}
