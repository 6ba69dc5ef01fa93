using System.Globalization;
using Labs.Rules;
using RaftKv.Linearizability;
using RaftKv.Sim;

namespace Labs.Simulation;

/// <summary>
/// Records the requests and answers of all clients. The simulator checks that they are linearizable, and this class
/// explains a violation in the words of the lab.
/// </summary>
internal sealed class History
{
    private readonly Cluster _cluster;
    private readonly ScenarioHistory<KvInput, KvOutput> _history;
    private readonly Dictionary<HistoryCall<KvInput, KvOutput>, Operation> _operations = [];

    /// <summary>The writes by their values, of which no two are equal.</summary>
    private readonly Dictionary<string, Operation> _writes = [];

    public History(ScenarioRun run, Cluster cluster)
    {
        (_cluster, _history) = (cluster, run.History(new KvModel(initial: "")));
        _history.ExplainWith(Rule.Linearizable.Text, calls => Explain([.. calls.Select(call => _operations[call])]));
    }

    public HistoryCall<KvInput, KvOutput> Call(KvRequest request)
    {
        var operation = new Operation(request, _cluster.World.Now);
        if (request.Operation != KvOperation.Get)
            _writes.Add(request.Value, operation);
        var input = request.Operation switch
        {
            KvOperation.Get => KvInput.Get(request.Key),
            KvOperation.Put => KvInput.Put(request.Key, request.Value),
            _ => KvInput.Append(request.Key, request.Value),
        };
        var call = _history.Call(input);
        _operations.Add(call, operation);
        return call;
    }

    public void Return(HistoryCall<KvInput, KvOutput> call, Answer answer)
    {
        var operation = _operations[call];
        operation.Answer = answer;
        operation.Returned = _cluster.World.Now;
        var isRead = operation.Request.Operation == KvOperation.Get;
        call.Return(isRead ? KvOutput.Read(answer.Value!) : KvOutput.Done);
        if (isRead)
            CheckRead(operation, answer.Value!);
    }

    private static string Seconds(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:F7} s");

    /// <param name="core">The operations that contradict each other.</param>
    private string Explain(Operation[] core)
    {
        var sentence = core is [var read]
            ? $"No order of the writes gives the answer to {read.Request}."
            : "These requests contradict each other, whatever the others returned.";
        if (RepeatedPut(core) is { } put)
        {
            sentence += $" Does {put.Request} take effect twice? It is in the log again after the missing write.";
            core = [put, .. core];
        }

        return $"{Describe(sentence, core)}\nThe run ends at the first impossible answer";
    }

    /// <summary>Finds a write that a read shows twice or too late. The checker would blame only the read.</summary>
    private void CheckRead(Operation read, string value)
    {
        var earlier = new List<Operation>();
        foreach (var write in WritesIn(value))
        {
            if (earlier.Contains(write))
            {
                Fail(Rule.Once, $"{write.Request} takes effect twice, as {read.Request} shows.", write, read);
                return;
            }

            if (earlier.Find(other => write.Returned < other.Called) is { } newer)
            {
                FailLateWrite(write, newer, read);
                return;
            }

            earlier.Add(write);
        }
    }

    private void FailLateWrite(Operation write, Operation newer, Operation read)
    {
        var evidence = $"It was done before {newer.Request} began, but {read.Request} shows it after that write.";
        // One copy was committed before the answer, so a later copy is the one that the read shows.
        var isRepeated = IndexesOf(write.Request) is [var first, _, ..] && first <= write.Answer!.Committed;
        var (rule, mistake) = isRepeated
            ? (Rule.Once, "takes effect twice")
            : (Rule.Linearizable, "takes effect after its answer, for the first or the second time");
        Fail(rule, $"{write.Request} {mistake}. {evidence}", write, newer, read);
    }

    /// <summary>Finds a Put whose second copy would explain why a read lacks a write.</summary>
    private Operation? RepeatedPut(Operation[] core)
    {
        if (core.LastOrDefault(each => each.Request.Operation == KvOperation.Get)?.Answer is not { } read)
            return null;
        var shown = WritesIn(read.Value!).ToArray();
        if (shown is not [{ Request.Operation: KvOperation.Put } put, ..])
            return null;
        if (IndexesOf(put.Request).Where(index => index <= read.Committed).ToArray() is not [var first, .., var last])
            return null;
        var missing = core.Except(shown).Where(each => each.Request.Operation != KvOperation.Get);
        var isErased = missing.Any(write => IndexesOf(write.Request) is [var at, ..] && at > first && at < last);
        return isErased ? put : null;
    }

    private IEnumerable<Operation> WritesIn(string value) =>
        value.Split(')').Select(part => _writes.GetValueOrDefault($"{part})")).OfType<Operation>();

    private void Fail(Rule rule, string sentence, params Operation[] operations) =>
        _cluster.Fail(rule.Broken(Describe(sentence, operations)));

    private string Describe(string sentence, Operation[] operations) =>
        string.Join('\n', operations.Select(Describe).Prepend(sentence));

    private string Describe(Operation operation)
    {
        var request = operation.Request;
        var text = $"{request}: called at {Seconds(operation.Called)}";
        if (operation is { Answer: { } answer, Returned: { } returned })
        {
            var value = request.Operation == KvOperation.Get ? $" \"{answer.Value}\"" : "";
            text += $", n{answer.Server} answered{value} at {Seconds(answer.At)}, done at {Seconds(returned)}";
        }
        else
        {
            text += ", no answer yet";
        }

        // A service may submit commands of its own, in which the judge cannot recognize a request.
        if (!_cluster.Facts.Commands.Contains(request))
            return text;
        if (IndexesOf(request) is not [var first, ..] indexes)
            return $"{text}; not committed";
        var when = first > operation.Answer?.Committed ? ", only after the answer" : "";
        return $"{text}; committed at index {string.Join(" and ", indexes)}{when}";
    }

    private int[] IndexesOf(KvRequest request) =>
    [
        .. from each in _cluster.Facts.Committed.Index()
           where request.Equals(each.Item.Entry.Command)
           select each.Index + 1,
    ];

    private sealed class Operation(KvRequest request, TimeSpan called)
    {
        public KvRequest Request => request;

        public TimeSpan Called => called;

        /// <summary>The answer that the client has accepted; null: none yet.</summary>
        public Answer? Answer { get; set; }

        /// <summary>When the client got that answer.</summary>
        public TimeSpan? Returned { get; set; }
    }
}
