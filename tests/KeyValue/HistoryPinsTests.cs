using FsCheck.Xunit;
using Xunit;

namespace RaftKv.KeyValue.Tests;

public sealed class HistoryPinsTests
{
    /// <summary>A step removes an earlier pin, perhaps for the second time, or adds one.</summary>
    [Property]
    public void The_first_position_is_that_of_the_oldest_open_pin((bool Removes, byte Number)[] steps)
    {
        var pins = new HistoryPins();
        List<HistoryPin> added = [];
        List<HistoryPin> open = [];
        foreach (var (removes, number) in steps)
        {
            if (removes && added.Count > 0)
            {
                pins.Remove(added[number % added.Count]);
                open.Remove(added[number % added.Count]);
            }
            else
            {
                added.Add(pins.Add(position: number % 5));
                open.Add(added[^1]);
            }

            Assert.Equal(open.Count, pins.Count);
            Assert.Equal(open.Select(pin => pin.Position).Append(long.MaxValue).Min(), pins.FirstPosition);
        }
    }
}
