using System.Globalization;
using Labs.Rules;
using RaftKv.Linearizability;

namespace Labs.Simulation;

/// <summary>Records the requests and answers of all clients, and fails the run if they are not linearizable.</summary>
internal sealed class History(Cluster cluster)
{
    private readonly HistoryRecorder<KvInput, KvOutput> _recorder = new();

    /// <summary>The operations, at the numbers that the recorder has given them.</summary>
    private readonly List<Operation> _operations = [];

    /// <summary>The writes by their values, of which no two are equal.</summary>
    private readonly Dictionary<string, Operation> _writes = [];

    /// <returns>The number of the operation, for <see cref="Return"/>.</returns>
    public int Call(KvRequest request)
    {
        var operation = new Operation(request, cluster.World.Now);
        _operations.Add(operation);
        if (request.Operation != KvOperation.Get)
            _writes.Add(request.Value, operation);
        var input = request.Operation switch
        {
            KvOperation.Get => KvInput.Get(request.Key),
            KvOperation.Put => KvInput.Put(request.Key, request.Value),
            _ => KvInput.Append(request.Key, request.Value),
        };
        return _recorder.Call(request.ClientId, input, operation.Called.Ticks);
    }

    public void Return(int number, Answer answer)
    {
        var operation = _operations[number];
        operation.Answer = answer;
        operation.Returned = cluster.World.Now;
        var isRead = operation.Request.Operation == KvOperation.Get;
        _recorder.Return(number, isRead ? KvOutput.Read(answer.Value!) : KvOutput.Done, cluster.World.Now.Ticks);
        if (isRead)
            CheckRead(operation, answer.Value!);
    }

    /// <summary>Lets the checker judge all answers together.</summary>
    public void Check()
    {
        var (model, history) = (new KvModel(initial: ""), _recorder.ToHistory());
        if (Checker.Check(model, history).Verdict != Verdict.Illegal)
            return;
        var core = Checker.Explain(model, history)!.Core.Select(number => _operations[number]).ToArray();
        var sentence = core is [var read]
            ? $"No order of the writes gives the answer to {read.Request}."
            : "These requests contradict each other, whatever the others returned.";
        if (RepeatedPut(core) is { } put)
        {
            sentence += $" Does {put.Request} take effect twice? It is in the log again after the missing write.";
            core = [put, .. core];
        }

        Fail(Rule.Linearizable, sentence, core);
    }

    private static string Seconds(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:F7} s");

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
        cluster.Fail(rule.Broken(string.Join('\n', operations.Select(Describe).Prepend(sentence))));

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
        if (!cluster.Facts.Commands.Contains(request))
            return text;
        if (IndexesOf(request) is not [var first, ..] indexes)
            return $"{text}; not committed";
        var when = first > operation.Answer?.Committed ? ", only after the answer" : "";
        return $"{text}; committed at index {string.Join(" and ", indexes)}{when}";
    }

    private int[] IndexesOf(KvRequest request) =>
    [
        .. from each in cluster.Facts.Committed.Index()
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
