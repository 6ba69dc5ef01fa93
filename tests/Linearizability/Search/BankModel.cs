using System.Collections.Immutable;

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>A transfer between two accounts, or a read of all if the amount is 0.</summary>
internal readonly record struct Transfer(int From, int To, int Amount)
{
    public static Transfer Draw(Random random)
    {
        var from = random.Next(4);
        return random.Next(3) == 0 ? default : new(from, (from + 1 + random.Next(3)) % 4, 1 + random.Next(60));
    }

    public override string ToString() => Amount == 0 ? "read" : $"moved {Amount} from {From} to {To}";
}

/// <summary>A model as a user may write it: its state is a collection, and it has no equality.</summary>
internal sealed class BankModel : IModel<ImmutableArray<int>, Transfer, string>
{
    public ImmutableArray<int> Initial => [100, 100, 100, 100];

    public static string Answer(ImmutableArray<int> state, Transfer input) =>
        input.Amount == 0 ? string.Join(' ', state) : state[input.From] >= input.Amount ? "ok" : "refused";

    /// <summary>Four clients whose calls overlap. One read sees money that does not exist.</summary>
    public static Operation<Transfer, string>[] History(int count, int wrongRead)
    {
        var (random, model) = (new Random(1), new BankModel());
        var state = model.Initial;
        var history = new Operation<Transfer, string>[count];
        for (var i = 0; i < count; i++)
        {
            var input = i == wrongRead ? default : Transfer.Draw(random);
            var answer = Answer(i == wrongRead ? state.SetItem(0, state[0] + 7) : state, input);
            model.Step(state, input, default, out state);
            history[i] = new(i % 4, input, answer, 20 + (10 * i) - random.Next(19), 20 + (10 * i) + random.Next(19));
        }

        return history;
    }

    public bool Step(ImmutableArray<int> state, Transfer input, Outcome<string> outcome, out ImmutableArray<int> next)
    {
        var (from, to, amount) = input;
        var answer = Answer(state, input);
        next = answer == "ok" ? state.SetItem(from, state[from] - amount).SetItem(to, state[to] + amount) : state;
        return !outcome.IsKnown || outcome.Value == answer;
    }

    public bool IsReadOnly(Transfer input, Outcome<string> outcome) => input.Amount == 0 || outcome.Value == "refused";
}
