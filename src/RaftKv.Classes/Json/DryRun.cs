namespace RaftKv.Classes.Json;

/// <summary>
/// Lets a <see cref="GraphReader"/> check a snapshot, and drop the items of its collections at once. A whole further
/// state would need memory, and the collector would stop all threads to move it.
/// </summary>
internal sealed class DryRun
{
    /// <summary>The number of keys around the present value. A key is compared, so it must be whole.</summary>
    public int KeyDepth { get; set; }

    /// <summary>The memory that constructors have taken. A writer does not see the fields that are no state.</summary>
    public long ConstructedBytes { get; set; }

    /// <summary>Notes a value whose content is elsewhere in the snapshot.</summary>
    /// <exception cref="InvalidDataException">It is part of a key, and may lack items.</exception>
    public void MeetShared()
    {
        if (KeyDepth > 0)
            throw new InvalidDataException("a dry run cannot compare keys with shared values");
    }
}
