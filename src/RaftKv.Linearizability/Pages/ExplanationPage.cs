using System.Globalization;
using System.Text;

namespace RaftKv.Linearizability.Pages;

/// <summary>
/// A self-contained HTML page that explains a verdict: one lane for each client, the contradicting operations
/// highlighted, the rest collapsed. It opens at the contradiction.
/// </summary>
internal sealed class ExplanationPage<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> operations)
    where TInput : notnull
{
    private const int LaneHeight = 34;
    private const int Head = 40;
    private const int BoxTextMax = 2000;

    /// <summary>The name of the model.</summary>
    public required string ModelName { get; init; }

    /// <summary>Says how the history was read.</summary>
    public IEnumerable<string> Notes { get; init; } = [];

    public string Of(string name, Verdict verdict, Explanation? explanation)
    {
        var page = new StringBuilder();
        var title = $"{name}: {verdict.Name()}";
        page.Append("<!DOCTYPE html><html lang=en><meta charset=utf-8>");
        page.Append("<meta name=viewport content='width=device-width'><meta name=color-scheme content='light dark'>");
        page.Append($"<title>{PageText.Attribute(title)}</title><style>{Style}</style><h1>{Text(title)}</h1>");
        page.Append(CultureInfo.InvariantCulture, $"<p>{operations.Count:N0} operations, ");
        var unknown = operations.Count(operation => !operation.Outcome.IsKnown);
        page.Append(CultureInfo.InvariantCulture, $"{unknown:N0} of unknown outcome; ");
        page.Append($"model {Text(ModelName)}.</p>");
        foreach (var note in Notes)
            page.Append($"<p>{Text(Capital(note))}.</p>");
        if (explanation is null)
            return page.Append($"<p>{Text(WithoutCore(verdict))}</p></html>").ToString();

        page.Append($"<p class=why>{Text(Capital(explanation.Sentence))}.</p>");
        if (explanation.Addendum is { } addendum)
            page.Append($"<p>{Text(Capital(addendum))}.</p>");
        page.Append("<ol>");
        foreach (var index in explanation.Excerpt)
            page.Append($"<li><a href='#o{index}'>{Text(Describe(index))}</a></li>");
        page.Append("</ol>");
        AppendLanes(page, explanation);
        return page.Append($"<script>{Script}</script></html>").ToString();
    }

    private void AppendLanes(StringBuilder page, Explanation explanation)
    {
        var isCoreShown = explanation.Core.Count <= Explanation.ListedMax;
        var red = isCoreShown ? explanation.Core : explanation.ImpossibleAnswer is { } impossible ? [impossible] : [];
        var impossibleAt = explanation.ImpossibleAt;
        var shown = Selection.Of(operations, explanation.Excerpt);
        var isShown = shown.ToHashSet();
        var hidden = Enumerable.Range(0, operations.Count).Where(index => !isShown.Contains(index))
            .Select(index => operations[index].Call).Order().ToArray();
        var scale = new TimeScale(
            shown.SelectMany(index => new[] { operations[index].Call, Selection.End(operations[index]) })
                .Concat(impossibleAt is { } at ? [at] : []),
            hidden,
            explanation.Excerpt.Where(index => operations[index].Outcome.IsKnown)
                .Select(index => (operations[index].Call, operations[index].Return)));
        var laneOf = Lanes(shown);
        var lanes = laneOf.Values.Distinct().Order().ToList();
        var height = (lanes.Count * LaneHeight) + Head;
        page.Append("<div id=view tabindex=0 role=region aria-label=operations>");
        page.Append($"<div id=lanes style='width:{scale.Width + 110}px;height:{height}px'>");
        if (impossibleAt is { } end)
        {
            var place = 110 + scale.End(end);
            page.Append($"<div class=legal style='width:{place}px'></div><div class=end style='left:{place}px'>");
            page.Append(CultureInfo.InvariantCulture, $"linearizable before {end:N0}</div>");
        }

        foreach (var (from, width, count) in scale.Gaps)
        {
            page.Append($"<div class=gap style='left:{110 + from}px;width:{width}px'>");
            page.Append(CultureInfo.InvariantCulture, $"{count:N0} more</div>");
        }

        for (var lane = 0; lane < lanes.Count; lane++)
        {
            page.Append($"<div class=lane style='top:{Top(lane)}px'>");
            page.Append($"<b>client {Text(NameOf(lanes[lane].Client))}</b></div>");
        }

        foreach (var index in shown)
        {
            var operation = operations[index];
            var (left, top) = (scale[operation.Call], Top(lanes.IndexOf(laneOf[index])));
            var right = operation.Outcome.IsKnown ? scale.End(operation.Return) : scale.Width;
            var kind = (red.Contains(index) ? "core" : "other") + (operation.Outcome.IsKnown ? "" : " lost");
            page.Append($"<div id=o{index} tabindex=0 class='op {kind}' ");
            page.Append($"title='{PageText.Attribute(PageText.Literal(ForBox(Describe(index))))}' ");
            page.Append($"style='left:{110 + left}px;top:{top + 4}px;width:{right - left}px'>");
            page.Append($"<span>{Text(ForBox(model.Describe(operation.Input, operation.Outcome)))}</span></div>");
        }

        page.Append("</div></div><p class=legend>");
        page.Append(isCoreShown
            ? "<span class='op core'>red</span> operations contradict each other. "
            : "No order explains a <span class='op core'>red</span> answer, given the earlier ones. ");
        page.Append("A <span class='op other lost'>fading</span> operation has an unknown outcome: ");
        page.Append("it may take effect at any later time, or never.");
        page.Append(" Hover over an operation to read all of it. ");
        page.Append("Long stretches without red operations are left out.</p>");
    }

    /// <summary>The lane of each operation. A client gets more lanes if it has several operations open.</summary>
    private Dictionary<int, (int Client, int Row)> Lanes(List<int> shown)
    {
        var lanes = new Dictionary<int, (int Client, int Row)>();
        var busyUntil = new Dictionary<(int Client, int Row), long>();
        foreach (var index in shown)
        {
            var lane = (operations[index].Client, Row: 0);
            while (busyUntil.TryGetValue(lane, out var end) && end >= operations[index].Call)
                lane.Row++;
            (lanes[index], busyUntil[lane]) = (lane, operations[index].Return);
        }

        return lanes;
    }

    private static string WithoutCore(Verdict verdict) => verdict switch
    {
        Verdict.Linearizable => "The history is linearizable: some order of the operations explains every answer.",
        Verdict.Illegal => "The budget ran out before the contradicting operations were found.",
        _ => "The budget ran out before the checker had a verdict.",
    };

    private static int Top(int lane) => Head + (lane * LaneHeight);

    private string NameOf(int client) => (model as KvModel)?.NameOf(client) ?? $"{client}";

    private string Describe(int index)
    {
        var operation = operations[index];
        var back = operation.Outcome.IsKnown
            ? operation.Return.ToString("N0", CultureInfo.InvariantCulture)
            : "unknown";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"client {NameOf(operation.Client)} "
            + $"{model.Describe(operation.Input, operation.Outcome)} [{operation.Call:N0}, {back}]");
    }

    private static string Capital(string sentence) => char.ToUpperInvariant(sentence[0]) + sentence[1..];

    private static string Text(string text) => PageText.Content(PageText.Literal(text));

    /// <summary>A page has hundreds of boxes. The text above them has the contradicting operations in full.</summary>
    private static string ForBox(string text) => text.Length <= BoxTextMax
        ? text
        : text[..(char.IsLowSurrogate(text[BoxTextMax]) ? BoxTextMax - 1 : BoxTextMax)] + "…";

    private const string Style = """
        body{font:14px/1.45 system-ui,sans-serif;margin:20px;color:var(--ink);background:var(--paper)}
        :root{--ink:#1c2430;--soft:#46505e;--paper:#fff;--line:#ccd3dc;--op:#dfe6ee;--stripe:#f5f7f9;--why:#a3141e;
          --legal:#e9f6ec;--end:#2c8a45}
        @media(prefers-color-scheme:dark){:root{--ink:#e4e8ee;--soft:#b6bfcb;--paper:#15191f;--line:#3a434f;
          --op:#2c3541;--stripe:#1c222a;--why:#ff8a92;--legal:#1b3123;--end:#5cc27a}}
        h1{font-size:19px;margin:0 0 4px}p{margin:4px 0}ol{margin:6px 0 12px;color:var(--soft)}a{color:inherit}
        h1,p,li{white-space:break-spaces;overflow-wrap:anywhere}
        .cyrillic{text-decoration:underline dotted}.greek{text-decoration:underline dashed}
        .decomposed{text-decoration:underline wavy}
        .why{font-size:16px;font-weight:600;color:var(--why)}
        #view{overflow:auto;max-height:70vh;border:1px solid var(--line);border-radius:6px}
        #lanes{position:relative}
        .lane{position:absolute;left:0;right:0;height:34px;border-top:1px solid var(--stripe);box-sizing:border-box}
        .lane b{overflow:clip;white-space:pre;
          position:sticky;left:0;z-index:4;box-sizing:border-box;height:33px;display:inline-block;width:106px;
          padding:7px 8px;background:var(--paper);font-weight:500;font-size:12px;color:var(--soft)}
        .op{position:absolute;height:24px;line-height:24px;padding:0 4px;box-sizing:border-box;border-radius:4px;
          overflow:clip;white-space:pre;font-size:12px;
          background:var(--op);color:var(--soft);z-index:2;scroll-margin:0 40vw 0 130px}
        .op span{position:sticky;left:112px}
        .op:hover,.op:focus{overflow:visible;z-index:5}
        #lanes .op:hover span,#lanes .op:focus span{padding:2px 4px;color:var(--ink);background:var(--paper);
          box-shadow:0 1px 6px #0005}
        .core{background:#c8202c;color:#fff;z-index:3}
        .lost{background-image:linear-gradient(90deg,transparent,var(--paper))}
        .gap{position:absolute;top:18px;bottom:0;color:var(--soft);font-size:11px;text-align:center;
          background:repeating-linear-gradient(135deg,var(--stripe) 0 6px,var(--paper) 6px 12px)}
        .legal{position:absolute;top:0;bottom:0;left:0;background:var(--legal)}
        .end{position:absolute;top:0;bottom:0;border-left:2px solid var(--end);
          padding-left:5px;color:var(--end);font-size:12px;
          white-space:nowrap;z-index:1}
        .legend .op{position:static;display:inline-block;vertical-align:middle}
        """;

    private const string Script = """
        const core=[...document.querySelectorAll('#lanes .core')],view=document.getElementById('view');
        if(core.length){const last=core[core.length-1];view.scrollLeft=last.offsetLeft-view.clientWidth/2;
        view.scrollTop=last.offsetTop-view.clientHeight/2}
        """;
}
