using System.Globalization;
using System.Runtime.InteropServices;
using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>
/// Pairs the calls and results of Jepsen's processes, which run one operation at a time. The order of the events is
/// their order in the file. It counts everything that it leaves out.
/// </summary>
internal sealed class EventLog(LineReader lines)
{
    private const int Idle = -1;
    private const int Crashed = -2;
    private const int IgnoredFieldsMax = 16;

    /// <summary>The process of transactions that name none, as in Elle's examples.</summary>
    private static readonly Datum _anonymous = new(DatumKind.Symbol, "anonymous", []);

    private readonly Dictionary<(long Number, string? Name), int> _processes = [];

    // For each process, its open exchange, or why it has none.
    private readonly List<int> _open = [];
    private readonly (double Time, int Line)[] _latest = [(double.MinValue, 0), (double.MinValue, 0)];
    private long? _index;
    private int _position;
    private bool _hasAnonymous;

    public List<Exchange> Exchanges { get; } = [];

    /// <summary>For each reason, how many events were left out.</summary>
    public OrderedDictionary<string, int> LeftOut { get; } = [];

    /// <summary>The fields that mean nothing to the checker.</summary>
    public SortedSet<string> IgnoredFields { get; } = new(StringComparer.Ordinal);

    /// <summary>The first two lines whose times contradict their order.</summary>
    public (int Line, int EarlierLine)? Disorder { get; private set; }

    /// <summary>Whether the events are lines of Jepsen's logger.</summary>
    public bool IsLog { get; set; }

    public static EventType? TypeOf(string? name) => name switch
    {
        "invoke" => EventType.Invoke,
        "ok" => EventType.Ok,
        "fail" => EventType.Fail,
        "info" => EventType.Info,
        _ => null,
    };

    public void LeaveOut(string reason) => LeftOut[reason] = LeftOut.GetValueOrDefault(reason) + 1;

    /// <summary>Adds an event that is a map.</summary>
    public void Add(Datum map, int line)
    {
        Datum? process = null, kind = null, f = null, key = null, value = null, index = null, time = null;
        var others = 0;
        for (var i = 0; i < map.Items.Length; i += 2)
        {
            switch (map.Items[i].Name)
            {
                case "process": Take(ref process, i); break;
                case "type": Take(ref kind, i); break;
                case "f": Take(ref f, i); break;
                case "key": Take(ref key, i); break;
                case "value": Take(ref value, i); break;
                case "index": Take(ref index, i); break;
                case "time": Take(ref time, i); break;
                default: others++; break;
            }
        }

        if (process is null && (_hasAnonymous || Workloads.IsTransaction(value)))
        {
            process = _anonymous;
            _hasAnonymous = true;
        }

        if (IsNemesis(process ?? throw Malformed($"without :process{Fields()}")))
            return;
        var type = TypeOf((kind ?? throw Malformed($"without :type{Fields()}")).Name)
            ?? throw Malformed($"with the :type {kind}: expected :invoke, :ok, :fail or :info");
        var function = f is { IsNil: false } ? f.Name ?? throw Malformed($"with {f} as :f") : "";
        if (!Add(process, type, function, key is { IsNil: false } ? key : null, value, line))
            return;
        CheckOrder(index, time, type, line);
        for (var i = 0; others > 0 && i < map.Items.Length && IgnoredFields.Count < IgnoredFieldsMax; i += 2)
        {
            if (map.Items[i].Name is not ("process" or "type" or "f" or "key" or "value" or "index" or "time"))
                IgnoredFields.Add(map.Items[i].Name ?? map.Items[i].ToString());
        }

        void Take(ref Datum? field, int at) =>
            field = field is null ? map.Items[at + 1] : throw Malformed($"with :{map.Items[at].Name} twice");

        string Fields() => map.Items.Length == 0
            ? ""
            : "; it has " + string.Join(", ", map.Items.Chunk(2).Take(IgnoredFieldsMax).Select(field => field[0]));

        MalformedHistoryException Malformed(string what) => lines.Malformed($"an event {what}", line);
    }

    /// <summary>Whether a process is the nemesis. If so, counts its event.</summary>
    public bool IsNemesis(Datum process)
    {
        if (process.Name != "nemesis")
            return false;
        LeaveOut("of the nemesis");
        return true;
    }

    /// <summary>Adds an event. Returns false if its process is not a client.</summary>
    public bool Add(
        Datum process, EventType type, string function, Datum? key, Datum? value, int line, bool hasError = false)
    {
        var identity = Identity(process, line);
        if (!_processes.TryGetValue(identity, out var number))
        {
            // A client begins with a call. A process with a name that only informs is something like a nemesis.
            if (identity.Name is not null && type == EventType.Info)
            {
                LeaveOut("of named processes that call nothing");
                return false;
            }

            _processes.Add(identity, number = _open.Count);
            _open.Add(Idle);
        }

        var open = _open[number];
        if (type == EventType.Invoke)
        {
            if (open >= 0 && process == _anonymous)
            {
                throw lines.Malformed(
                    $"a call without :process overlaps the one on line {Exchanges[open].Line}, so their results "
                    + "cannot be told apart; give each client a :process",
                    line);
            }

            _open[number] = open == Idle ? Exchanges.Count : throw Malformed(open == Crashed
                ? "continues after an operation of unknown outcome: give it a new number, as Jepsen does"
                : $"already has an open operation, from line {Exchanges[open].Line}");
            Exchanges.Add(new(number, function, key, value, _position++, line));
            return true;
        }

        if (open < 0)
        {
            const string Missing = "has no open operation: each result needs an earlier event with :type :invoke, "
                + "which tells when the call began";
            throw process == _anonymous ? lines.Malformed($"this result {Missing}", line) : Malformed(Missing);
        }

        ref var exchange = ref CollectionsMarshal.AsSpan(Exchanges)[open];
        if ((function != exchange.Function && function.Length > 0)
            || (key is not null && key != exchange.Key && key.Canonical() != exchange.Key?.Canonical()))
            throw Malformed($"completes a different operation than it invoked on line {exchange.Line}");
        (exchange.End, exchange.EndLine, exchange.HasError) = (type, line, hasError);
        (exchange.Answer, exchange.Return) = (type == EventType.Ok ? value : null, _position);
        _position += type == EventType.Info ? 0 : 1;
        _open[number] = type == EventType.Info && process != _anonymous ? Crashed : Idle;
        return true;

        MalformedHistoryException Malformed(string what) => lines.Malformed($"process {process} {what}", line);
    }

    /// <summary>The client of each process. Processes with names get the numbers that no other one has.</summary>
    public (int[] Clients, Dictionary<int, string> Names) Clients()
    {
        var (clients, names, free) = (new int[_open.Count], new Dictionary<int, string>(), 0);
        foreach (var ((number, name), process) in _processes)
        {
            while (name is not null && _processes.ContainsKey((free, null)))
                free++;
            clients[process] = name is null ? (int)number : free++;
            if (name is not null)
                names.Add(clients[process], name);
        }

        return (clients, names);
    }

    private (long Number, string? Name) Identity(Datum process, int line)
    {
        if (process.Whole is { } whole)
            return whole is >= int.MinValue and <= int.MaxValue ? (whole, null) : (0, process.Canonical());
        var name = process.Name
            ?? throw lines.Malformed($"the :process is {process}, which is neither a number nor a name", line);
        return int.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number.ToString(CultureInfo.InvariantCulture) == name
                ? (number, null)
                : (0, name);
    }

    private void CheckOrder(Datum? index, Datum? time, EventType type, int line)
    {
        if (index?.Whole is { } next)
        {
            _index = next <= _index
                ? throw lines.Malformed($"the event with :index {next} follows the one with :index {_index}", line)
                : next;
        }
        else if (index is { IsNil: false })
        {
            IgnoredFields.Add("index");
        }

        // Jepsen writes -1 if it has no time. Only the order of a call and a result matters for the verdict.
        if (time is null or { IsNil: true } or { Kind: DatumKind.Integer, Number: -1 } || type == EventType.Info)
            return;
        var (own, other) = type == EventType.Invoke ? (0, 1) : (1, 0);
        if (TimeOf(time) is not { } now)
            IgnoredFields.Add("time");
        else if (now < _latest[other].Time && Disorder is null)
            Disorder = (line, _latest[other].Line);
        else if (now > _latest[own].Time)
            _latest[own] = (now, line);
    }

    private static double? TimeOf(Datum time) => time.Kind == DatumKind.Integer ? time.Number
        : double.TryParse(time.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var real) ? real
        : DateTimeOffset.TryParse(
            time.Kind == DatumKind.Tagged ? time.Items[0].Text : time.Text,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var date) ? date.UtcTicks
        : null;
}
