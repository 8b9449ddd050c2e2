"use strict";
// Reloads the page and patches the differences, which preserves the focus, the selection,
// open details and a screen reader's position.
const again = document.getElementById("again");
let last = new Date();
let reading = false;

function change(old, now) {
	if (old.nodeName !== now.nodeName || old.childNodes.length !== now.childNodes.length) {
		old.replaceWith(document.importNode(now, true));
		return;
	}
	if (old.nodeType !== Node.ELEMENT_NODE) {
		if (old.nodeValue !== now.nodeValue) old.nodeValue = now.nodeValue;
		return;
	}
	for (const a of [...old.attributes]) if (a.name !== "open" && !now.hasAttribute(a.name)) old.removeAttribute(a.name);
	for (const a of now.attributes) if (old.getAttribute(a.name) !== a.value) old.setAttribute(a.name, a.value);
	const fresh = [...now.childNodes];
	[...old.childNodes].forEach((child, i) => change(child, fresh[i]));
}

async function read() {
	if (reading || document.hidden || !again.querySelector("input").checked) return;
	reading = true;
	try {
		const answer = await fetch(location.pathname, {cache: "no-store", signal: AbortSignal.timeout(10000)});
		const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
		if (!fresh.getElementById("verdict")) throw new Error("no status page");
		document.title = fresh.title;
		for (const part of ["header", "main"]) change(document.querySelector(part), fresh.querySelector(part));
		last = new Date();
	} catch {
		document.getElementById("since").textContent = last.toISOString().slice(0, 19).replace("T", " ") + " UTC";
		document.getElementById("lost").hidden = false;
	} finally {
		reading = false;
	}
}

again.hidden = false;
setInterval(read, 30000);
document.addEventListener("visibilitychange", read);
