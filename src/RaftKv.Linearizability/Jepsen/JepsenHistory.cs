using System.Globalization;
using System.Runtime.InteropServices;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Formats;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>Gives the events of Jepsen or Porcupine their meaning, and reports how it did so.</summary>
internal sealed class JepsenHistory
{
    private readonly LineReader _lines;
    private readonly EventLog _log;
    private readonly string _model;
    private readonly bool _hasPairs;
    private readonly bool _hasKeys;
    private readonly string? _initial;

    // Knossos accepts a read of nil in every state. Elle and Porcupine do not.
    private readonly bool _ignoresNil;
    private readonly Translator _translator;
    private readonly List<Operation<KvInput, KvOutput>> _operations;
    private readonly List<Operation<KvInput, KvOutput>> _failed = [];
    private readonly List<int> _callLines = [];
    private readonly OrderedDictionary<string, int> _leftOut;
    private bool _hasLeftOutNil;

    private JepsenHistory(LineReader lines, EventLog log, HistoryOptions options)
    {
        (_lines, _log) = (lines, log);
        var all = log.Exchanges;
        (_model, _hasPairs) = all.Count == 0
            ? (options.Model ?? Workloads.Register, false)
            : Workloads.Find(all, options.Model, lines);
        _hasKeys = all.Exists(one => one.Key is not null);
        _leftOut = new(log.LeftOut);
        _ignoresNil = _model switch
        {
            Workloads.Register => options.IgnoresNilReads ?? (!_hasPairs && !log.IsLog),
            Workloads.MultiRegister => options.IgnoresNilReads
                ?? !Workloads.Steps(all, _hasPairs).Any(step => step is [{ Name: "r" or "w" }, ..]),
            Workloads.Counter or Workloads.Versioned => options.IgnoresNilReads ?? true,
            _ => false,
        };
        _initial = Initial(options);
        _translator = new(_model, _hasPairs, _ignoresNil, all.Exists(one => one.Function == "append"))
        {
            AbsentIsEmpty = _initial == "",
        };
        _operations = new(all.Count);
    }

    private bool HasInitial =>
        _model is not (Workloads.Lists or Workloads.Set or Workloads.Mutex) && !Workloads.IsQueue(_model);

    public static RecordedHistory Read(LineReader lines, EventLog log, HistoryOptions options)
    {
        var reader = new JepsenHistory(lines, log, options);
        var history = reader.Read();
        var hasIgnoredNil = reader._hasLeftOutNil || reader._translator.IgnoredSteps > 0;
        return !hasIgnoredNil || options is { IgnoresNilReads: true } or { FollowsKnossos: true }
            ? history
            : new JepsenHistory(lines, log, options with { IgnoresNilReads = false }).Read(withoutNilReads: history);
    }

    private string? Initial(HistoryOptions options)
    {
        var text = options.Initial;
        if (text is null)
        {
            return _model switch
            {
                Workloads.Counter => "0",
                Workloads.Register or Workloads.MultiRegister when options.StartsAsZero && _ignoresNil => "0",
                Workloads.Kv when StartsEmpty() => "",
                _ => null,
            };
        }

        if (_model == Workloads.Counter)
        {
            return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                ? number.ToString(CultureInfo.InvariantCulture)
                : throw _lines.Malformed("the initial value of a counter must be a whole number", line: 1);
        }

        return text == "nil" ? null
            : HasInitial ? text
            : throw _lines.Malformed($"the model {_model} has no initial value to choose", line: 1);
    }

    /// <summary>Whether absent keys read as "". In Porcupine's logs they do, and these have no delete.</summary>
    private bool StartsEmpty()
    {
        var all = _log.Exchanges;
        if (all.Exists(one => one is { Function: not "delete", Answer.IsNil: true }))
            return false;
        return !all.Exists(one => one.Function == "delete")
            || all.Exists(one => one is { Function: "get", Answer: { Kind: DatumKind.String, Text: "" } });
    }

    private RecordedHistory Read(RecordedHistory? withoutNilReads = null)
    {
        var (clients, names) = _log.Clients();
        foreach (ref readonly var one in CollectionsMarshal.AsSpan(_log.Exchanges))
        {
            var line = one.Line;
            try
            {
                if (_hasKeys && one.Key is null)
                    throw new FormatException("an event without :key, but other events have one");
                var request = _translator.Request(one, one.Asked);
                line = one.EndLine;
                Add(clients[one.Process], request, one);
                if (_callLines.Count < _operations.Count)
                    _callLines.Add(one.Line);
            }
            catch (FormatException exception)
            {
                throw _lines.Malformed(exception.Message, line);
            }
        }

        var isIndependent = _hasPairs || (_hasKeys && _model != Workloads.Kv);
        return new(_model, _operations.ToArray(), _initial, names, _failed)
        {
            Title = isIndependent ? $"independent {_model}" : _model,
            HasInitial = HasInitial,
            IgnoresNil = _ignoresNil,
            WithoutNilReads = withoutNilReads,
            Lines = _callLines,
            HasClientEvents = _log.Exchanges.Count > 0,
            LeftOut = LeftOut(),
            Notes = [.. Notes()],
            Warnings = [.. Warnings()],
        };
    }

    private void Add(int client, in KvInput request, in Exchange one)
    {
        if (one.End is EventType.Invoke or EventType.Info)
        {
            _operations.Add(new(client, request, one.Call));
        }
        else if (one.End == EventType.Ok)
        {
            if (one.Answer != one.Asked && _translator.Request(one, one.Answer) != request)
                throw new FormatException($"the :ok completes a different operation than the call on line {one.Line}");
            var answer = _translator.Answer(one, request);
            var isNil = request.Kind == KvKind.Get
                && (answer == KvOutput.Read(null) || answer == VersionedRegister.Answer(null, null));
            if (isNil && _ignoresNil)
            {
                LeaveOut("of reads of nil, which Knossos accepts in every state");
                _hasLeftOutNil = true;
                return;
            }

            answer = isNil && _model == Workloads.Counter ? KvOutput.Read(_initial)
                : isNil && _model == Workloads.Versioned ? VersionedRegister.Answer("0", null)
                : answer;
            _operations.Add(new(client, request, answer, one.Call, one.Return));
        }
        else if (_log.IsLog && _model == Workloads.Register && !_hasPairs
            && one is { Function: "cas", HasError: false })
        {
            // Porcupine reads the logs of Jepsen's etcd test in this way.
            _operations.Add(new(client, request, KvOutput.Mismatch, one.Call, one.Return));
        }
        else
        {
            LeaveOut("of operations that failed");
            _failed.Add(new(client, request, one.Call));
        }
    }

    private void LeaveOut(string reason) => _leftOut[reason] = _leftOut.GetValueOrDefault(reason) + 2;

    private string? LeftOut() => _leftOut.Count == 0
        ? null
        : $"left out {_leftOut.Values.Sum()} of the events: "
            + string.Join(", ", _leftOut.Select(reason => $"{reason.Value} {reason.Key}"));

    private IEnumerable<string> Warnings()
    {
        if (_log.Disorder is var (later, earlier))
        {
            yield return $"the event on line {later} has an earlier :time than the one before it on line {earlier}; "
                + "the verdict follows the order of the lines";
        }

        if (!_hasKeys && !_hasPairs && _model is not (Workloads.MultiRegister or Workloads.Lists)
            && _log.IgnoredFields.FirstOrDefault(MayNameObject) is { } field)
        {
            yield return $"the field '{field}' is ignored, so all operations act on one object; "
                + "if it tells objects apart, name it 'key'";
        }

        static bool MayNameObject(string field) => field[(field.LastIndexOf('/') + 1)..].ToUpperInvariant()
            is "K" or "KEY" or "REGISTER" or "OBJECT" or "LOCK" or "PATH";
    }

    private IEnumerable<string> Notes()
    {
        if (HasInitial)
            yield return $"initial value: {_initial switch { null => "nil", "" => "\"\"", _ => _initial }}";
        if (LeftOut() is { } leftOut)
            yield return leftOut;
        if (_translator.IgnoredSteps > 0)
            yield return $"ignored {_translator.IgnoredSteps} of the reads in transactions: they returned nil";
        if (_model == Workloads.Mutex && _log.Exchanges.Exists(one => HasValue(one.Asked) || HasValue(one.Answer)))
            _log.IgnoredFields.Add("value");
        if (_log.IgnoredFields.Count > 0)
            yield return $"ignored fields: {string.Join(", ", _log.IgnoredFields)}";

        bool HasValue(Datum? value) => Workloads.Inner(value, _hasPairs) is { IsNil: false };
    }
}
