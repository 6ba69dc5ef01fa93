using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;

namespace RaftKv.Linearizability.Search;

/// <summary>A place that can change: a field of an object, or an element of an array if the field is null.</summary>
internal readonly record struct Slot(object Owner, FieldInfo? Field, int Index)
{
    public object? Value => Field is null ? ((Array)Owner).GetValue(Index) : Field.GetValue(Owner);

    public bool Equals(Slot other) =>
        ReferenceEquals(Owner, other.Owner) && (Field, Index) == (other.Field, other.Index);

    public override int GetHashCode() => HashCode.Combine(RuntimeHelpers.GetHashCode(Owner), Field, Index);
}

/// <summary>The values of the fields that a state reaches at one moment, nearest first and up to a limit.</summary>
internal sealed class StateContents
{
    private const int SlotsMax = 512;

    private readonly List<(Slot Slot, object? Value)> _slots = [];

    /// <param name="state">The state.</param>
    /// <param name="model">The state's model. It may keep caches, so its fields do not count.</param>
    public StateContents(object? state, object model)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance) { model };
        Add(state);
        for (var next = 0; next < _slots.Count && _slots.Count < SlotsMax; next++)
            Add(_slots[next].Value);

        void Add(object? owner)
        {
            if (owner is not null && !ImmutableTypes.Contain(owner.GetType()) && HasStateInside(owner)
                && seen.Add(owner))
                _slots.AddRange(SlotsOf(owner).Take(SlotsMax - _slots.Count).Select(slot => (slot, slot.Value)));
        }
    }

    public int Count => _slots.Count;

    /// <summary>The slots that have other bits now. A value's own <c>Equals</c> could throw.</summary>
    public IEnumerable<Slot> Changed() =>
        _slots.Where(each => !RuntimeHelpers.Equals(each.Value, each.Slot.Value)).Select(each => each.Slot);

    /// <summary>Other types of .NET, such as a regular expression, change their caches all the time.</summary>
    private static bool HasStateInside(object value) => value is Array or ITuple or StringBuilder
        || StateEquality.IsCollectionOfDotNet(value.GetType())
        || (value is not (Enum or Delegate) && value.GetType().Namespace?.Split('.')[0] != nameof(System));

    private static IEnumerable<Slot> SlotsOf(object owner) => owner is Array array
        ? Enumerable.Range(0, array.Rank == 1 ? array.Length : 0).Select(at => new Slot(owner, null, at))
        : ImmutableTypes.FieldsOf(owner.GetType()).Select(field => new Slot(owner, field, 0));
}
