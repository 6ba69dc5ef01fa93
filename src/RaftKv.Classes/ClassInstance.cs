using System.IO.Hashing;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>An object of the user's class, under the rules of one version.</summary>
internal sealed class ClassInstance(ReplicatedClass replicated, ClassRules rules, object value) : IHostedInstance
{
    /// <summary>The assumed memory for each byte of a serializer that we cannot look into.</summary>
    private const int HeapBytesPerByte = 3;

    public object Value => value;

    public ReplicatedClass Class => replicated;

    public ClassRules Rules => rules;

    public int OldestReader => rules.HasAllFields ? rules.Number : replicated.Newest.Number;

    public CallOutcome Run(KvRequest request)
    {
        using var context = new CallContext(rules.Number);
        return replicated.MethodOf(request).Run(value, request, rules);
    }

    public byte[] Save() => Storing(() => rules.State.Serialize(value, replicated.Type));

    public StateSurvey Survey()
    {
        if (!replicated.HasOwnSerializer)
        {
            var survey = Storing(() => GraphWriter.Survey(value, replicated.Type, rules.State.Format!));
            return rules.HasAllFields ? survey : survey with { Fields = [] };
        }

        var bytes = Save();
        FieldHash[] whole = rules.Version == replicated.Newest ? [new("the state", XxHash3.HashToUInt64(bytes))] : [];
        return new StateSurvey(bytes.Length, HeapBytesPerByte * bytes.LongLength, whole);
    }

    /// <summary>
    /// Passes the state through a snapshot of the old version. So new fields begin with their initial values on every
    /// server, whatever the new code has written to them before.
    /// </summary>
    public ClassInstance Upgrade(HostedVersion version)
    {
        try
        {
            return replicated.Load(Save(), version);
        }
        catch (Exception unstorable) when (unstorable is NotSupportedException or InvalidDataException)
        {
            // The next snapshot reports it. The new version may have the command that repairs the state.
            return new ClassInstance(replicated, replicated.RulesOf(version), value);
        }
    }

    CallOutcome IHostedInstance.Run(KvRequest request, long commands) => Run(request);

    IHostedInstance IHostedInstance.Upgrade(HostedVersion version) => Upgrade(version);

    /// <summary>A user's serializer may throw anything.</summary>
    private TResult Storing<TResult>(Func<TResult> store)
    {
        using var context = new CallContext(rules.Number);
        try
        {
            return store();
        }
        catch (Exception failure)
            when (rules.Number > 0 && failure is not NotSupportedException && !LocalFailures.Include(failure))
        {
            throw new NotSupportedException(failure.Message, failure);
        }
    }
}
