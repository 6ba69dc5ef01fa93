using RaftKv.Linearizability;

namespace Samples;

/// <summary>Checks a history against a model of counters.</summary>
internal static class OwnModel
{
    public static async Task RunAsync(string[] args)
    {
        var history = new HistoryRecorder<Ask, int>();
        var add = history.Call(client: 1, new Ask("visits", 1), time: 0);
        history.Return(add, 0, time: 10);
        var read = history.Call(client: 2, new Ask("visits", null), time: 11);
        history.Return(read, 0, time: 20);
        Console.WriteLine(Checker.Check(new Counters(), history.ToHistory()).Verdict);
        Console.WriteLine(Checker.Explain(new Counters(), history.ToHistory())?.Sentence);
    }

    record struct Ask(string Name, int? Add);                       // null: read

    sealed class Counters : IModel<int, Ask, int>
    {
        public int Initial => 0;

        public bool Step(int state, Ask input, Outcome<int> outcome, out int next)
        {
            next = state + (input.Add ?? 0);
            return input.Add is not null || !outcome.IsKnown || outcome.Value == state;
        }

        public bool IsReadOnly(Ask input, Outcome<int> outcome) => input.Add is null;

        public string Describe(Ask input, Outcome<int> outcome) =>
            input.Add is { } n ? $"added {n} to {input.Name}" : $"read {outcome.Value} from {input.Name}";

        // Each counter is checked separately.
        public void Touch(Ask input, TouchedKeys keys) => keys.Touch(input.Name);
    }
}
