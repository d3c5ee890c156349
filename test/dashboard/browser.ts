/** The dashboard in Chromium. Every test fails on an uncaught error, a breach of the policy, or a request to elsewhere. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { after, type TestContext } from 'node:test';
import axe from 'axe-core';
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { patienceMs, until } from '../patience.ts';

/** Pictures are made: those of manual-pictures.ts go to docs/pictures/, the others to .cache/pictures/. */
export const makesManual = process.env.DASHBOARD_PICTURES === '1';

function findChromium(): string {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const names = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
  const paths = names.flatMap((name) => folders.map((folder) => join(folder, name)));
  return (
    process.env.CHROMIUM ??
    paths.find(existsSync) ??
    assert.fail('install Chromium, or name it in CHROMIUM')
  );
}

let launched: Promise<Browser> | undefined;
after(async () => (await launched)?.close());

export async function openTab(
  t: TestContext,
  url: string,
  options: BrowserContextOptions = {},
  otherSite = url,
): Promise<Tab> {
  launched ??= chromium.launch({
    executablePath: findChromium(),
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--disable-lcd-text',
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
  const page = await (await launched).newPage({
    viewport: { width: 1280, height: 720 },
    locale: 'en-US',
    ...options,
  });
  const faults: string[] = [];
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => faults.push(String(error.stack)));
  page.on(
    'console',
    (line) => /Content.Security|Trusted/i.test(line.text()) && faults.push(line.text()),
  );
  page.on(
    'request',
    (request) =>
      [url, otherSite].some((site) => request.url().startsWith(site)) || faults.push(request.url()),
  );
  t.after(async () => {
    await page.close();
    assert.deepEqual(faults, []);
  });
  await page.goto(url);
  return new Tab(page);
}

export class Tab {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  async go(address: string): Promise<void> {
    await this.page.goto(new URL(`#${address}`, this.page.url()).href);
  }

  /** Waits for it in the text of the element. Cells and lines are parted by one space. */
  async sees(wanted: RegExp | string, selector = 'main'): Promise<void> {
    await until(
      () => this.text(selector),
      (text) => (typeof wanted === 'string' ? text.includes(wanted) : wanted.test(text)),
    );
  }

  async text(selector = 'main'): Promise<string> {
    await this.page.evaluate('new Promise(requestAnimationFrame)');
    return (await this.page.locator(selector).allInnerTexts())
      .join(' ')
      .replace(/\s+/g, ' ')
      .trim();
  }

  row(text: string): Locator {
    return this.page.locator('tr', { hasText: text }).first();
  }

  /** The first button or link of that name. */
  press(name: string, within: Page | Locator = this.page): Promise<void> {
    const named = { name, exact: true };
    return within.getByRole('button', named).or(within.getByRole('link', named)).first().click();
  }

  /** A view of the menu, which a phone has to unfold first. */
  async choose(view: string): Promise<void> {
    const menu = this.page.getByRole('button', { name: 'Menu', expanded: false });
    if (await menu.isVisible()) await menu.click();
    await this.press(view, this.page.locator('header'));
  }

  /** A tab of a stream's page. */
  async turnTo(part: string): Promise<void> {
    const tabs = this.page.getByLabel('Parts of the stream');
    await this.press(part, tabs);
    await tabs.locator('[aria-current]', { hasText: part }).waitFor();
  }

  async fill(fields: Record<string, string>): Promise<void> {
    for (const [label, text] of Object.entries(fields))
      await this.page.getByLabel(label, { exact: true }).fill(text);
  }

  async submit(verb: string, fields: Record<string, string>): Promise<void> {
    await this.fill(fields);
    await this.press(verb);
  }

  /** Opens the dialog of an action, and waits until it has read what it is about. */
  async ask(name: string, within: Page | Locator = this.page): Promise<void> {
    await within.getByRole('button', { name, exact: true }).first().click();
    await this.page.locator('dialog[open] [type=submit]:enabled').waitFor();
  }

  chooseFile(name: string, buffer: Buffer): Promise<void> {
    const file = { name, mimeType: 'text/plain', buffer };
    return this.page.locator('[type=file]').setInputFiles(file);
  }

  /** Answers the dialog, and waits until it has closed, or says `refusal`. */
  async answer(verb: string, fields: Record<string, string> = {}, refusal?: RegExp): Promise<void> {
    await this.fill(fields);
    await this.press(verb, this.page.locator('dialog'));
    await this.sees(refusal ?? /^$/, 'dialog[open]');
  }

  async logIn(address: string, user: string): Promise<void> {
    await this.go(address);
    await this.submit('Log in', { User: user, Password: 'secret' });
    await this.sees('Log out', 'header');
  }

  /** All rules of axe, and nothing is wider than the screen. */
  async audit(): Promise<void> {
    if (!(await this.page.evaluate('"axe" in window'))) await this.page.evaluate(axe.source);
    const violations = await this.page.evaluate<axe.Result[]>(
      'axe.run({ resultTypes: ["violations"] }).then((all) => all.violations)',
    );
    assert.deepEqual(
      violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`),
      [],
    );
    await this.fits();
  }

  async fits(): Promise<void> {
    assert.equal(
      await this.page.evaluate('document.documentElement.scrollWidth'),
      this.page.viewportSize()?.width,
    );
  }

  async picture(name: string, folder = '.cache/pictures'): Promise<void> {
    if (!makesManual) return;
    const path = join(projectRoot, folder, `${name}.webp`);
    const { width, height } = (await this.page.locator('body').boundingBox())!;
    await this.page.mouse.move(0, 0);
    const clip = { x: 0, y: 0, width, height: Math.min(height, 1100), scale: 1 };
    const session = await this.page.context().newCDPSession(this.page);
    const { data } = await session.send('Page.captureScreenshot', {
      format: 'webp',
      quality: 75,
      clip,
      captureBeyondViewport: true,
    });
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, data, 'base64');
  }
}
