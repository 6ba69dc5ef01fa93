using System.Globalization;
using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>The effects of a call on one instance.</summary>
internal sealed record ObservedCall(CallOutcome Outcome, InstanceState State)
{
    /// <summary>The cultures of the servers. The second has other letters, numbers and dates.</summary>
    public static IReadOnlyList<CultureInfo> Cultures { get; } = [CultureInfo.InvariantCulture, Turkish()];

    /// <summary>The message with which a server would stop; null if it would go on.</summary>
    public string? Stop { get; private init; }

    /// <summary>Runs a call. A class without a version keeps the culture of the test.</summary>
    /// <exception cref="NotSupportedException">The new state cannot be stored.</exception>
    public static ObservedCall Run(
        ClassInstance instance, KvRequest call, CallInput input, int culture = 0, InstanceState? expected = null)
    {
        var own = CultureInfo.CurrentCulture;
        if (instance.Class.Schema is not null)
            CultureInfo.CurrentCulture = Cultures[culture % Cultures.Count];
        CallOutcome outcome;
        string? stopMessage = null;
        try
        {
            outcome = instance.Run(call, input);
        }
        catch (InvalidOperationException stop)
        {
            outcome = new CallOutcome(KvResult.Rejected(stop.Message), Failure: stop.InnerException);
            stopMessage = stop.Message;
        }
        finally
        {
            CultureInfo.CurrentCulture = own;
        }

        return new ObservedCall(outcome, new InstanceState(instance, expected)) { Stop = stopMessage };
    }

    /// <summary>Whether two results of a call are equal, apart from their <see cref="Spelling"/>.</summary>
    public static bool HaveEqualValues(ReplicatedClass code, KvRequest call, in KvResult one, in KvResult other) =>
        ClassHistory.AreEqual(one, other)
        || (code.Find(call.Key) is { } method && ClassHistory.AreEqual(
            method.OutcomeOf(one, code.Rules).Plain ?? one, method.OutcomeOf(other, code.Rules).Plain ?? other));

    /// <summary>Describes the first difference in the state or the result; null if there is none.</summary>
    public string? DifferenceFrom(ObservedCall other, KvRequest call)
    {
        if (State.DifferenceFrom(other.State) is { } difference)
            return difference;
        return HaveEqualValues(State.Class, call, Outcome.Result, other.Outcome.Result)
            || (Outcome.Timers is not null && Outcome.Hash().Matches(other.Outcome.Hash()))
            ? null
            : $"the result: {InstanceState.Contrast(ResultText(call), other.ResultText(call))}";
    }

    public string ResultText(KvRequest call) =>
        State.Class.Find(call.Key)?.Describe(Outcome.Result, State.Class.Rules) ?? $"{Outcome.Result.GetString()}";

    /// <summary>A process without the data of cultures gets at least the formats.</summary>
    private static CultureInfo Turkish()
    {
        var known = Array.Find(CultureInfo.GetCultures(CultureTypes.SpecificCultures), one => one.Name == "tr-TR");
        var culture = (CultureInfo)(known ?? CultureInfo.InvariantCulture).Clone();
        culture.NumberFormat.NumberDecimalSeparator = ",";
        culture.NumberFormat.NumberGroupSeparator = ".";
        culture.DateTimeFormat.ShortDatePattern = "d.MM.yyyy";
        return CultureInfo.ReadOnly(culture);
    }
}
