// HTTP requests and event streams to the coordinator. A sign-in token is kept for this tab only.

const TOKEN = 'mainstay.token';
let askForToken = null;  // a promise while the dialog is open
let onToken = () => Promise.resolve('');

export function whenTokenIsNeeded(ask) {
  onToken = ask;
}

function headers(more) {
  const token = sessionStorage.getItem(TOKEN);
  return {...more, ...(token ? {Authorization: `Bearer ${token}`} : {})};
}

async function authorised(path, options) {
  const answer = await fetch(path, {...options, headers: headers(options.headers), credentials: 'same-origin'});
  if (answer.status !== 401) return answer;
  sessionStorage.removeItem(TOKEN);
  const why = await read(answer).catch((error) => error.message);
  askForToken = askForToken || onToken(why).finally(() => { askForToken = null; });
  const token = await askForToken;
  if (!token) throw new Error(why);
  sessionStorage.setItem(TOKEN, token);
  return fetch(path, {...options, headers: headers(options.headers), credentials: 'same-origin'});
}

async function read(answer) {
  const text = await answer.text();
  let json = null;
  try {
    json = JSON.parse(text);
  } catch {
    json = {error: text.trim()};
  }
  if (!answer.ok) throw new Error(json.error || `the coordinator answered ${answer.status}`);
  return json;
}

export async function get(what, parameters) {
  const query = new URLSearchParams(parameters || {});
  return read(await authorised(`/api/${what}?${query}`, {signal: AbortSignal.timeout(15000)}));
}

export async function post(what, body) {
  return read(await authorised(`/api/${what}`, {
    method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(60000),
    headers: {'Content-Type': 'application/json', 'X-Mainstay-Intent': 'change'},
  }));
}

// Server-sent events through fetch, which can send a token. Reconnects with backoff until closed, but not
// while the page is hidden. Calls `on.open`, `on.down(why)`, and on[NAME](data) for each event.
export function stream(path, on) {
  let controller = null;
  let pause = 500;
  let timer = 0;
  let closed = false;

  async function open() {
    if (closed || document.hidden || controller) return;
    const mine = new AbortController();
    controller = mine;
    let why = 'the connection ended';
    try {
      const answer = await authorised(path, {signal: mine.signal, headers: {Accept: 'text/event-stream'}});
      if (!answer.ok) await read(answer);
      on.open();
      const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
      let text = '';
      for (;;) {
        const {done, value} = await reader.read();
        if (done) break;
        text += value;
        const events = text.split('\n\n');
        text = events.pop();
        for (const event of events) take(event);
        pause = 500;
      }
    } catch (error) {
      why = error instanceof TypeError ? 'the coordinator does not answer' : error.message;
    }
    if (controller === mine) controller = null;
    if (closed || mine.signal.aborted) return;
    on.down(why);
    timer = setTimeout(open, pause * (0.5 + Math.random() / 2));
    pause = Math.min(pause * 2, 10000);
  }

  function take(event) {
    let name = '';
    let data = '';
    for (const line of event.split('\n')) {
      if (line.startsWith('event: ')) name = line.slice(7);
      if (line.startsWith('data: ')) data += line.slice(6);
    }
    if (on[name]) on[name](JSON.parse(data));
  }

  function end() {
    clearTimeout(timer);
    if (controller) controller.abort();
    controller = null;
  }

  function seen() {
    end();
    if (!document.hidden) open();
  }

  document.addEventListener('visibilitychange', seen);
  open();
  return {
    close() {
      closed = true;
      document.removeEventListener('visibilitychange', seen);
      end();
    },
  };
}

// An idempotency id: a repeated request is executed once.
export function newId() {
  const random = crypto.getRandomValues(new Uint8Array(12));
  return `page-${Array.from(random, (b) => b.toString(16).padStart(2, '0')).join('')}`;
}
