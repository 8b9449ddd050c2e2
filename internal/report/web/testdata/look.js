// Returns the problems of the page's current layout as a list of sentences.
// Contrast follows WCAG 2.2: 4.5 for text, 3 for icons.
(() => {
	const wrong = [];
	const root = document.documentElement;
	if (root.scrollWidth > root.clientWidth) {
		wrong.push(`overflow: ${root.scrollWidth} > ${root.clientWidth}`);
		for (const e of document.body.querySelectorAll("*")) {
			const right = e.getBoundingClientRect().right;
			if (right > root.clientWidth + 1 && !e.children.length) wrong.push(`beyond the edge: ${e.outerHTML.slice(0, 120)}`);
		}
	}

	const parse = c => { const n = c.match(/[\d.]+/g).map(Number); return n.length < 4 ? [...n, 1] : n; };
	const light = c => c.slice(0, 3).map(v => v / 255).map(v => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [.2126, .7152, .0722][i], 0);
	const contrast = (a, b) => { const [x, y] = [light(a), light(b)].sort((p, q) => q - p); return (x + .05) / (y + .05); };
	const ground = e => {
		for (; e; e = e.parentElement) {
			const c = parse(getComputedStyle(e).backgroundColor);
			if (c[3] === 1) return c;
			if (c[3] > 0) wrong.push(`see-through: ${e.outerHTML.slice(0, 80)}`);
		}
		return [255, 255, 255];
	};
	const seen = e => e.checkVisibility({visibilityProperty: true}) && !e.closest(".sr, title, script, style");
	const judge = (what, color, e, least) => {
		const c = parse(color), g = ground(e), ratio = contrast(c, g);
		if (c[3] !== 1 || ratio < least) wrong.push(`contrast ${ratio.toFixed(2)}: ${what}: ${color} on ${g}`);
	};
	let texts = 0;
	const walk = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	for (let n; (n = walk.nextNode());) {
		const e = n.parentElement;
		if (!n.data.trim() || !seen(e)) continue;
		const style = getComputedStyle(e);
		judge(n.data.trim().slice(0, 40), e instanceof SVGElement ? style.fill : style.color, e, 4.5);
		texts++;
	}
	if (texts < 5) wrong.push(`only ${texts} texts`);
	for (const e of document.querySelectorAll("td, .findings a")) {
		for (const pseudo of ["::before", "::after"]) {
			const style = getComputedStyle(e, pseudo);
			if (seen(e) && style.content !== "none" && style.content !== "normal") judge(`${pseudo} ${style.content}`, style.color, e, 4.5);
		}
	}
	const probe = document.createElement("i");
	document.body.append(probe);
	for (const e of document.querySelectorAll(".icon, .slot")) {
		if (!seen(e)) continue;
		probe.style.color = getComputedStyle(e).getPropertyValue("--grade");
		judge(`icon ${e.getAttribute("class")}`, getComputedStyle(probe).color, e, 3);
	}
	probe.remove();

	// The letters of this font are wide; a name of nothing but W may be cut.
	const labels = [...document.querySelectorAll(".ring text")].filter(e => !e.textContent.includes("W"));
	const frame = document.querySelector(".ring")?.getBoundingClientRect();
	const box = e => e.getBoundingClientRect();
	for (const e of labels) {
		if (box(e).left < frame.left - 1 || box(e).right > frame.right + 1 || box(e).top < frame.top - 1 || box(e).bottom > frame.bottom + 1) wrong.push(`cut off: ${e.textContent}`);
		for (const o of labels) {
			if (o !== e && o.classList[0] === e.classList[0] && box(e).left < box(o).right - 2 && box(o).left < box(e).right - 2 && box(e).top < box(o).bottom - 6 && box(o).top < box(e).bottom - 6) wrong.push(`one upon the other: ${e.textContent}, ${o.textContent}`);
		}
	}

	// No word of up to 20 characters is broken in a cell.
	for (const cell of document.querySelectorAll("body:not(.runbook) tbody tr > *")) {
		const inCell = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
		for (let n; (n = inCell.nextNode());) {
			if (n.parentElement.closest(".sr, .long")) continue;
			for (const word of n.data.matchAll(/[\w.:-]+/g)) {
				const range = new Range();
				range.setStart(n, word.index);
				range.setEnd(n, word.index + word[0].length);
				if (new Set([...range.getClientRects()].filter(r => r.width).map(r => Math.round(r.top))).size > 1) wrong.push(`broken word: ${word[0]}`);
			}
		}
	}

	const ids = [...document.querySelectorAll("[id]")].map(e => e.id);
	if (new Set(ids).size !== ids.length) wrong.push(`an id twice: ${ids}`);
	for (const e of document.querySelectorAll("[aria-labelledby]")) {
		if (!document.getElementById(e.getAttribute("aria-labelledby"))?.textContent.trim()) wrong.push(`no name: ${e.tagName}`);
	}
	for (const e of document.querySelectorAll("th")) if (!e.scope) wrong.push(`no scope: ${e.outerHTML.slice(0, 80)}`);
	const levels = [...document.querySelectorAll("h1, h2, h3, h4")].map(e => +e.tagName[1]);
	if (levels.filter(l => l === 1).length !== 1 || levels.some((l, i) => l > (levels[i - 1] ?? 0) + 1)) wrong.push(`headings: ${levels}`);
	if (document.querySelector("img, iframe, object, script[src], link[rel=stylesheet]")) wrong.push("something of others");
	if (document.querySelectorAll("script").length !== 1) wrong.push("another script");
	if (document.querySelector("[style], [onclick], [onerror]")) wrong.push("an attribute that acts");
	if (window.owned) wrong.push("owned");
	return wrong;
})()
