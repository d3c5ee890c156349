import type { Received } from '../harness/js-client.ts';
import type { JsCluster } from '../harness/js-cluster.ts';

/** The messages of a stream that nobody writes to any more, and in which none is missing. */
export async function readAll(cluster: JsCluster, stream: string): Promise<Received[]> {
  await cluster.leaderOf(stream);
  const client = cluster.client();
  const messages: Received[] = [];
  const isRead = async (): Promise<boolean> => {
    const asked = Array.from({ length: 200 }, (_, n) =>
      client.tryApi(`STREAM.MSG.GET.${stream}`, { seq: messages.length + 1 + n }),
    );
    for (const response of await Promise.all(asked)) {
      if (response?.message === undefined) return response?.error?.err_code === 10_037;
      const { subject, hdrs = '', data = '' } = response.message;
      messages.push({
        subject,
        reply: '',
        header: atob(hdrs),
        payload: Buffer.from(data, 'base64'),
      });
    }
    return false;
  };
  await cluster.until(`all of ${stream}`, isRead);
  client.close();
  return messages;
}
