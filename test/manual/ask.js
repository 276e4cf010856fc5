// Asks a built site's search as its pages do: node ask.js SITE QUESTION...
// Prints {question: [page, ...]} with the best page first. Index, worker and ranking are the site's own scripts.
const fs = require("fs");
const vm = require("vm");

const SETUP = 0, QUERY = 2;

// A browser's worker, in this thread. `program` is what the page has put into its Blob.
class Worker {
  constructor(program) {
    this.listeners = [];
    globalThis.self = globalThis;
    globalThis.addEventListener = (_, listener) => this.listeners.push(listener);
    globalThis.postMessage = (message) => (this.answer = message);
    vm.runInThisContext(program);
  }

  async ask(type, data) {
    const event = {data: {type, data}};
    for (const listener of this.listeners) await listener(event);
    return this.answer.data;
  }
}

async function main(site, ...questions) {
  const page = vm.createContext({Worker, Blob: function (parts) { return parts; }, URL: {createObjectURL: (parts) => parts.join("")}});
  for (const script of ["search/search_index.js", "assets/search.js"]) vm.runInContext(fs.readFileSync(`${site}/${script}`, "utf8"), page);
  const worker = new page.Worker();
  await worker.ask(SETUP, {...structuredClone(page.__index), options: {suggest: false}});
  const found = {};
  for (const question of questions) {
    const {items} = await worker.ask(QUERY, question);
    found[question] = items.map((sections) => sections[0].location.split("#")[0]);
  }
  console.log(JSON.stringify(found));
}

main(...process.argv.slice(2));
